//! A producer that sends each record once, as librdkafka in effect does when it renumbers its
//! batches after a timeout. What the gateway has refused must never be stored, and neither must
//! what was sent and given up while the gateway knew of an outage.

use std::collections::BTreeSet;
use std::time::Duration;

use kafka_protocol::ResponseError as Code;
use kafka_protocol::records::Record;

use super::kafka::Link;
use super::records::{PRODUCE, fetch, produce_code, produce_request};
use crate::model::{Checked, Fate, number_of, require, value};
use crate::wire;

pub(crate) const TOPIC: &str = "once";
/// A gateway notices within 6 s that the log takes no appends.
const NOTICED_AFTER: Duration = Duration::from_secs(7);

pub(crate) async fn produce(mut link: Link) -> Checked {
    let model = std::rc::Rc::clone(&link.caller.model);
    while link.caller.goes_on(600).await {
        let number = model.single_records.borrow().len();
        model.single_records.borrow_mut().push(Fate::Unknown);
        let value = Some(value(number.try_into().unwrap(), 8));
        let request = produce_request(TOPIC, 0, [Record { value, ..wire::record("", "") }]);
        let outage = model.has_been_down_for(NOTICED_AFTER);
        let answer = link.ask(PRODUCE, &request).await;
        let answer = answer.map(|it| Code::try_from_code(produce_code(&it)));
        if answer != Some(None) {
            link.caller.tell(format_args!("record {number} at gateway {}: {answer:?}", link.at));
        }
        let fate = match answer {
            Some(None) => Fate::Done,
            Some(Some(Code::NotEnoughReplicas | Code::NotLeaderOrFollower)) => Fate::Void,
            _ if outage.is_some() && outage == model.outage.get() => Fate::Void,
            _ => Fate::Unknown,
        };
        model.single_records.borrow_mut()[number] = fate;
        match fate {
            Fate::Done => link.caller.note_progress(),
            _ => link.back_off().await,
        }
    }
    Ok(())
}

/// After the producer has ended.
pub(crate) async fn read_whole(link: &mut Link) -> Checked {
    let fates = link.caller.model.single_records.borrow().clone();
    let (mut offset, mut stored) = (0, BTreeSet::new());
    loop {
        let fetched = fetch(link, (TOPIC, 0), offset, 1 << 20).await;
        let (data, records) = fetched.map_err(|code| format!("hidden: {TOPIC}, with {code:?}"))?;
        for record in &records {
            let number = usize::try_from(number_of(record.value.as_ref()).unwrap()).unwrap();
            require!(fates[number] != Fate::Void, "doubled: {TOPIC} has the void record {number}");
            require!(stored.insert(number), "doubled: {TOPIC} has record {number} twice");
            offset = record.offset + 1;
        }
        if offset >= data.high_watermark {
            break;
        }
    }
    let lost = (0..fates.len()).find(|it| fates[*it] == Fate::Done && !stored.contains(it));
    lost.map_or(Ok(()), |number| Err(format!("lost: {TOPIC} lacks record {number}")))
}
