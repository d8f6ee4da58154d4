//! LogLog: `loglogd`, with the configuration it comes with.
//!
//! Owns:   the cheapest closed loop over a pipeline: one task a connection, tickets in order.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use loglog_client::{Client, PipelineOptions};

use crate::args::Connections;
use crate::cluster::Cluster;
use crate::gauge::{Gauge, Lane, Payloads, shares, side_by_side};
use crate::plan::Load;

async fn connect(cluster: &Cluster, busy_poll: Duration) -> Result<Client, String> {
    let endpoints: Vec<String> = cluster.clients.iter().map(ToString::to_string).collect();
    let builder = Client::builder().endpoints(endpoints).busy_poll(busy_poll);
    builder.connect().await.map_err(|error| error.to_string())
}

pub(super) async fn answers(cluster: &Cluster) -> Result<(), String> {
    let client = connect(cluster, Duration::ZERO).await?;
    client.append("hello").await.map(drop).map_err(|error| error.to_string())
}

pub(super) async fn drive(
    cluster: &Cluster,
    load: Load,
    connections: Connections,
    gauge: &Arc<Gauge>,
) -> Result<(), String> {
    let mut each = Vec::new();
    for in_flight in shares(load, connections.loglog_connections) {
        let client = connect(cluster, connections.busy_poll).await?;
        let payloads = Payloads::new(load.payload);
        each.push(one(client, in_flight, payloads, gauge.lane()));
    }
    side_by_side(gauge, each).await
}

async fn one(
    client: Client,
    in_flight: usize,
    mut payloads: Payloads,
    mut lane: Lane,
) -> Result<(), String> {
    // Room for all that are in flight, each with what the pipeline adds to it: the loop below is
    // what binds.
    let bytes_max = in_flight * (payloads.next().len() + 1024);
    let pipeline =
        client.pipeline(PipelineOptions::default().entries_max(in_flight).bytes_max(bytes_max));
    let mut flying = VecDeque::with_capacity(in_flight);
    while lane.goes_on() {
        if flying.len() == in_flight
            && let Some((ticket, sent)) = flying.pop_front()
        {
            acknowledged(ticket, sent, &mut lane).await?;
        }
        let sent = lane.sent();
        let ticket = pipeline.append(payloads.next()).await.map_err(|error| error.to_string())?;
        flying.push_back((ticket, sent));
    }
    for (ticket, sent) in flying {
        acknowledged(ticket, sent, &mut lane).await?;
    }
    Ok(())
}

async fn acknowledged(
    ticket: loglog_client::Ticket,
    sent: Option<std::time::Instant>,
    lane: &mut Lane,
) -> Result<(), String> {
    ticket.await.map_err(|error| error.to_string())?;
    lane.acknowledged(sent);
    Ok(())
}
