//! `loglog`: the command line as a program.

fn main() -> std::process::ExitCode {
    loglog_cli::main()
}
