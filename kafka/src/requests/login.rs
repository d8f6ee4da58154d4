//! The requests that a client may send before it is known.

use std::ops::RangeInclusive;

use bytes::{BufMut as _, Bytes, BytesMut};
use kafka_protocol::messages::api_versions_response::{
    ApiVersion, FinalizedFeatureKey, SupportedFeatureKey,
};
use kafka_protocol::messages::*;

use super::{Answer, Call, OFFERED, why};
use crate::error::Code;
use crate::sasl::{Awaited, MECHANISMS};
use crate::session::{Close, Session};

/// At level 2, clients add partitions by producing to them, and each end raises the epoch.
const TRANSACTIONS: &str = "transaction.version";

pub(super) fn versions(
    mut call: Call<'_>,
    supported: &RangeInclusive<i16>,
) -> Result<Answer, Close> {
    let offered = OFFERED.iter().map(|(key, _, versions)| {
        // librdkafka looks for version 0 before it compresses, and then uses a later one.
        let first = if *key == ApiKey::Produce { 0 } else { *versions.start() };
        message!(ApiVersion {
            api_key: *key as i16,
            min_version: first,
            max_version: *versions.end()
        })
    });
    let mut response = message!(ApiVersionsResponse { api_keys: offered.collect() });
    if !supported.contains(&call.version) {
        (call.version, response.error_code) = (0, Code::UnsupportedVersion.code());
    }
    // Clients that know the feature send version 4. Some older ones cannot skip tagged fields.
    if call.version >= 4 {
        response.supported_features =
            vec![message!(SupportedFeatureKey { name: TRANSACTIONS.into(), max_version: 2 })];
        response.finalized_features_epoch = 1;
        response.finalized_features = vec![message!(FinalizedFeatureKey {
            name: TRANSACTIONS.into(),
            min_version_level: 2,
            max_version_level: 2
        })];
    }
    call.answer(&response)
}

pub(super) async fn handshake(call: &Call<'_>, body: &Bytes) -> Result<Answer, Close> {
    let (request, _permit) = call.decode::<SaslHandshakeRequest>(body).await?;
    let verdict = Awaited::first_of(&request.mechanism)
        .map(|awaited| call.session.begin_login(awaited, call.version == 0));
    call.answer(&message!(SaslHandshakeResponse {
        error_code: call.code(&verdict),
        mechanisms: MECHANISMS.map(Into::into).into()
    }))
}

pub(super) async fn authenticate(call: &Call<'_>, body: &Bytes) -> Result<Answer, Close> {
    let (request, _permit) = call.decode::<SaslAuthenticateRequest>(body).await?;
    let verdict = call.session.log_in(&request.auth_bytes).await;
    let response = message!(SaslAuthenticateResponse {
        error_code: call.code(&verdict),
        error_message: why(&verdict),
        auth_bytes: verdict.clone().unwrap_or_default().into()
    });
    Ok(Answer { is_last: verdict.is_err(), ..call.answer(&response)? })
}

/// After version 0 of the handshake, messages have only a length, and no room for an error.
pub(super) async fn bare(session: &Session, message: &[u8]) -> Result<Answer, Close> {
    let answer = session.log_in(message).await.map_err(Close::because)?;
    let mut frame = BytesMut::new();
    frame.put_uint(answer.len() as u64, 4);
    frame.put(answer.as_bytes());
    Ok(Answer { pieces: vec![frame.freeze()], ..Answer::default() })
}
