//! Starts each system so that it syncs an append before it acknowledges it. When a function
//! returns, the servers need not answer yet.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use loglog_bench_kit::cluster::{Layout, free_ports};

use crate::cluster::Cluster;

/// `settings` are as for `loglogd --set`.
pub fn loglog(
    cluster: &mut Cluster,
    program: &Path,
    nodes: usize,
    settings: &[String],
) -> Result<(), String> {
    let layout = Layout::on_free_ports(nodes)?;
    let settings = [&["listen.admin=".to_owned()], settings].concat();
    for number in 1..=nodes {
        let data = cluster.node_path(number)?.join("data");
        cluster.start(&mut layout.command(program, number, &data, &settings))?;
    }
    cluster.clients = layout.clients();
    Ok(())
}

pub fn redis(cluster: &mut Cluster, program: &Path) -> Result<(), String> {
    let addresses = free_ports(1)?;
    let path = cluster.node_path(1)?;
    let mut command = Command::new(program);
    command.arg("--dir").arg(&path).args(["--bind", "127.0.0.1", "--port"]);
    command.arg(addresses[0].port().to_string());
    command.args([
        "--appendonly",
        "yes",
        "--appendfsync",
        "always",
        "--save",
        "",
        "--daemonize",
        "no",
    ]);
    // Rewriting the file beside the load would slow it down.
    command.args(["--auto-aof-rewrite-percentage", "0"]);
    cluster.start(&mut command)?;
    cluster.clients = addresses;
    Ok(())
}

/// The servers are named `n0`, `n1` and so on.
pub fn nats(cluster: &mut Cluster, program: &Path, nodes: usize) -> Result<(), String> {
    let addresses = free_ports(2 * nodes)?;
    let (clients, peers) = addresses.split_at(nodes);
    let routes: Vec<String> = peers.iter().map(|peer| format!("nats://{peer}")).collect();
    for (at, (client, peer)) in clients.iter().zip(peers).enumerate() {
        let path = cluster.node_path(at + 1)?;
        let mut config = format!(
            "server_name: n{at}\nlisten: \"{client}\"\n\
             jetstream {{ store_dir: \"{}\", sync_interval: always }}\n",
            path.join("store").display()
        );
        if nodes > 1 {
            let routes = routes.join(", ");
            let _ =
                writeln!(config, "cluster {{ name: c, listen: \"{peer}\", routes: [{routes}] }}");
        }
        let file = path.join("nats.conf");
        std::fs::write(&file, config).map_err(|error| format!("{}: {error}", file.display()))?;
        cluster.start(Command::new(program).arg("-c").arg(&file))?;
    }
    cluster.clients = clients.to_vec();
    Ok(())
}
