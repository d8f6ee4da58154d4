//! The requests that a client may send before it is known.

use std::ops::RangeInclusive;

use bytes::Bytes;
use kafka_protocol::messages::api_versions_response::{
    ApiVersion, FinalizedFeatureKey, SupportedFeatureKey,
};
use kafka_protocol::messages::*;
use loglog_ingress::limits::kafka::OWN_BYTES;

use super::{Answer, Call, OFFERED, why};
use crate::error::{Code, Refusal};
use crate::session::Close;

const MECHANISM: &str = "PLAIN";
/// At level 2, clients add partitions by producing to them, and each end raises the epoch.
const TRANSACTIONS: &str = "transaction.version";

pub(super) fn versions(
    mut call: Call<'_>,
    supported: &RangeInclusive<i16>,
) -> Result<Answer, Close> {
    let offered = OFFERED.iter().map(|(key, _, versions)| {
        // librdkafka looks for version 0 of these before it compresses or logs in, and then uses a
        // later one.
        let is_probed = matches!(key, ApiKey::Produce | ApiKey::SaslHandshake);
        let first = if is_probed { 0 } else { *versions.start() };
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
    let verdict = match request.mechanism.as_str() {
        MECHANISM => Ok(()),
        _ => Err(Refusal::new(Code::UnsupportedSaslMechanism, "set sasl.mechanism to PLAIN")),
    };
    call.answer(&message!(SaslHandshakeResponse {
        error_code: call.code(&verdict),
        mechanisms: vec![MECHANISM.into()]
    }))
}

pub(super) async fn authenticate(call: &Call<'_>, body: &Bytes) -> Result<Answer, Close> {
    let (request, _permit) = call.decode::<SaslAuthenticateRequest>(body).await?;
    // Two names and the password (RFC 4616). The token alone says who the client is.
    let login = str::from_utf8(&request.auth_bytes).ok().filter(|it| it.len() <= OWN_BYTES);
    let caller = login.and_then(|it| it.splitn(3, '\0').nth(2)).and_then(|token| {
        call.session.note_token(token.trim_start_matches('\u{feff}').trim());
        call.session.caller()
    });
    let wrong = "the password is no token of the gateway's access file: see `loglog certs token`";
    let verdict = caller.ok_or_else(|| Refusal::new(Code::SaslAuthenticationFailed, wrong));
    let response = message!(SaslAuthenticateResponse {
        error_code: call.code(&verdict),
        error_message: why(&verdict)
    });
    Ok(Answer { is_last: verdict.is_err(), ..call.answer(&response)? })
}
