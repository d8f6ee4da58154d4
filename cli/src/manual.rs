//! `loglog completions` and `loglog manual`: shell completions and man pages of both programs, made
//! from their command lines.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::{Command, CommandFactory};
use clap_complete::Shell;
use clap_mangen::Man;
use loglog::config::DaemonArgs;
use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::output::Output;

#[derive(clap::Args)]
#[command(after_help = "For bash: `source <(loglog completions bash)` in ~/.bashrc.")]
pub(crate) struct CompletionArgs {
    /// The shell
    shell: Shell,
}

#[derive(clap::Args)]
pub(crate) struct ManualArgs {
    /// Where man, bash and fish look for them: ~/.local/share, or /usr/share for all users
    dir: PathBuf,
}

/// Where shells look for a program's completions.
const FILES: [(Shell, &str, &str); 3] = [
    (Shell::Bash, "bash-completion/completions/", ""),
    (Shell::Fish, "fish/vendor_completions.d/", ".fish"),
    (Shell::Zsh, "zsh/vendor-completions/_", ""),
];

pub(crate) fn print_completions<C: CommandFactory>(args: &CompletionArgs) -> Outcome {
    let mut output = Output::new();
    for program in programs::<C>() {
        output.bytes(&completions(program, args.shell))?;
    }
    output.flush()
}

pub(crate) fn write_all<C: CommandFactory>(args: &ManualArgs) -> Outcome {
    write::<C>(&args.dir)
        .map_err(|error| Stop::failed(format!("cannot write to {}: {error}", args.dir.display())))
}

fn write<C: CommandFactory>(dir: &Path) -> io::Result<()> {
    let folder = |name: &str| {
        let folder = dir.join(name);
        fs::create_dir_all(&folder).map(|()| folder)
    };
    clap_mangen::generate_to(C::command(), folder("man/man1")?)?;
    Man::new(DaemonArgs::command()).section("8").generate_to(folder("man/man8")?)?;
    for (shell, start, end) in FILES {
        for program in programs::<C>() {
            let file = dir.join(format!("{start}{}{end}", program.get_name()));
            file.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(file, completions(program, shell))?;
        }
    }
    Ok(())
}

fn completions(mut program: Command, shell: Shell) -> Vec<u8> {
    let mut script = Vec::new();
    let name = program.get_name().to_owned();
    clap_complete::generate(shell, &mut program, name, &mut script);
    script
}

/// The command lines of both programs. Shells would also offer hidden commands, so they are left
/// out.
fn programs<C: CommandFactory>() -> [Command; 2] {
    let all = C::command();
    let shown = all.get_subcommands().filter(|command| !command.is_hide_set());
    let loglog = Command::new("loglog")
        .version(env!("CARGO_PKG_VERSION"))
        .args(all.get_arguments())
        .subcommands(shown);
    [loglog, DaemonArgs::command()]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Cli;

    #[test]
    fn hidden_commands_are_in_no_page_and_no_completions() {
        let dir = tempfile::tempdir().unwrap();
        write::<Cli>(dir.path()).unwrap();
        for (name, word) in [
            ("man/man1/loglog.1", "loglog-append(1)"),
            ("man/man1/loglog-members-add.1", "peer"),
            ("man/man8/loglogd.8", "LOGLOGD_DATA__DIR"),
            ("bash-completion/completions/loglog", "append"),
            ("bash-completion/completions/loglogd", "config"),
            ("fish/vendor_completions.d/loglog.fish", "append"),
            ("zsh/vendor-completions/_loglogd", "config"),
        ] {
            let text = fs::read_to_string(dir.path().join(name)).unwrap();
            assert!(text.replace('\\', "").contains(word), "{name} lacks {word}: {text}");
            let mut words = text.split(|letter: char| !letter.is_alphanumeric());
            assert!(words.all(|word| word != "fault"), "{name} tells of `loglog fault`");
        }
    }
}
