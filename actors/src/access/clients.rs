//! Finds out who a client is, and what it may do now.

use loglog_ingress::permissions::{Grants, Permissions};
use loglog_ingress::rights::{Rights, hash};
use loglog_platform::Socket;
use loglog_platform::tls::Serial;
use loglog_proto::certificates::{Token, is_of_a_node, member_of};
use loglog_proto::error::{Code, Refusal};

use super::Access;
use super::who::{Caller, Who};

/// The longest token, in bytes. Ours have under 100.
const TOKEN_BYTES_MAX: usize = 1024;

impl Access {
    /// Who is behind a socket, as far as that tells.
    pub(crate) fn behind(&self, socket: &Socket) -> Who {
        if let Some(user) = socket.user() {
            return Who::User(user);
        }
        if let Some(certificate) = socket.certificate() {
            let member = self.cluster.get().and_then(|it| member_of(&certificate.names, *it));
            return member.map_or_else(|| Who::client_with(certificate), Who::Node);
        }
        match socket.is_encrypted() {
            false if self.is_open() || self.tls.is_some() => Who::Plain,
            false if self.rights.is_none() => Who::Anyone,
            _ => Who::Unknown,
        }
    }

    /// Who a caller is that also shows `token`.
    ///
    /// # Errors
    /// It is not known. That is in the audit log.
    pub(crate) fn identify(&self, caller: &Caller, token: Option<&Token>) -> Result<Who, Refusal> {
        let known =
            self.with_token(&caller.who, token).and_then(|who| match self.rights_of(&who) {
                Some(_) => Ok(who),
                None => Err(Refusal::new(Code::Unknown, why_unknown(&who))),
            });
        known.inspect_err(|refusal| self.audit.refused(caller, "to connect", &refusal.message))
    }

    fn with_token(&self, who: &Who, token: Option<&Token>) -> Result<Who, Refusal> {
        let Some(token) = token.map(Token::reveal) else { return Ok(who.clone()) };
        if token.len() > TOKEN_BYTES_MAX {
            let message = format!("a token has at most {TOKEN_BYTES_MAX} bytes");
            return Err(Refusal::new(Code::BadRequest, message));
        }
        let unknown = |message: &str| Err(Refusal::new(Code::Unknown, message));
        let hash = hash(token);
        let rights = self.access_file();
        match (who, rights.as_ref().and_then(|rights| rights.holder(&hash))) {
            (Who::Anyone | Who::Plain | Who::User(_), _) => Ok(who.clone()),
            (_, None) if token.is_empty() => unknown("the token is empty: check its file"),
            (_, None) => unknown("this name and token are not known here"),
            (Who::Unknown, Some(holder)) => Ok(Who::Token(holder.into(), hash)),
            (Who::Certificate(name, _) | Who::Token(name, _), Some(holder))
                if **name == *holder =>
            {
                Ok(who.clone())
            }
            (_, Some(_)) => unknown("certificate and token name two different clients"),
        }
    }

    /// The name to which a client's writers and its share of the node belong, if it has one.
    pub(crate) fn name(&self, who: &Who) -> Option<String> {
        match who {
            Who::Anyone | Who::Plain | Who::Unknown => None,
            Who::User(_) if self.rights.is_none() => None,
            who => Some(who.to_string()),
        }
    }

    /// What a client may do now. `None` if it is not known, or not any more.
    pub(crate) fn rights_of(&self, who: &Who) -> Option<Rights> {
        let is_root_or_own = |user| user == 0 || user == rustix::process::getuid().as_raw();
        match (who, self.access_file()) {
            (Who::Anyone, _) => Some(Rights::ALL),
            (Who::Plain, _) => self.is_open().then_some(Rights::ALL),
            (Who::Node(node), _) => self.is_member(*node).then_some(Rights::ALL),
            (Who::User(user), Some(rights)) if !is_root_or_own(*user) => {
                Some(rights.of(&who.to_string()).unwrap_or(Rights::NONE))
            }
            (Who::User(_), _) => Some(Rights::ALL),
            (Who::Certificate(_, serial), _) if self.is_revoked(serial) => None,
            (Who::Certificate(name, _), Some(rights)) => rights.of(name),
            // Staging and production may share an authority.
            (Who::Certificate(name, _), None) => (!is_of_a_node(name)).then_some(Rights::ALL),
            // The name may have another token by now.
            (Who::Token(name, hash), Some(rights)) if rights.has_token(name, hash) => {
                rights.of(name)
            }
            (Who::Token(..) | Who::Unknown, _) => None,
        }
    }

    fn is_revoked(&self, serial: &Serial) -> bool {
        self.tls.as_ref().is_some_and(|it| it.current().revokes(serial))
    }

    /// The same for what gateways show. A client that is not known sees nothing of it.
    pub(crate) fn permissions_of(&self, who: &Who) -> Permissions {
        let Some(rights) = self.rights_of(who) else {
            return Permissions { rights: Rights::NONE, grants: Some(Grants::default()) };
        };
        let listed = self.name(who).zip(self.access_file());
        let grants = listed.and_then(|(name, file)| file.permissions(&name)?.grants.clone());
        Permissions { rights, grants }
    }

    /// The answer to a client that was welcome, and is not any more.
    pub(crate) fn dismissal(&self, who: &Who) -> Refusal {
        if let Who::Certificate(_, serial) = who
            && self.is_revoked(serial)
        {
            // It may have a new certificate, and show that on its next connection.
            return Refusal::new(
                Code::Unavailable,
                format!("the certificate of '{who}' was revoked"),
            );
        }
        let is_listed = |name| self.access_file().is_some_and(|rights| rights.of(name).is_some());
        let code = match who {
            // It may have its new token, and show that on its next connection.
            Who::Token(name, _) if is_listed(name) => Code::Unavailable,
            _ => Code::Forbidden,
        };
        Refusal::new(code, why_unknown(who))
    }

    /// Whether writers and cursors belong to clients.
    pub(crate) const fn has_owners(&self) -> bool {
        self.rights.is_some()
    }

    /// Whether a client without the right `manage` may use the writer or cursor `name` (S42).
    pub(crate) fn owns(&self, who: &Who, name: &str) -> bool {
        self.access_file().is_some_and(|rights| rights.owns(&who.to_string(), name))
    }
}

/// Why a client has no permissions at all.
pub(super) fn why_unknown(who: &Who) -> String {
    match who {
        Who::Unknown => "say who you are: a certificate (--tls) or a token".to_owned(),
        Who::Plain => "this port speaks TLS only: give the client its certificate (--tls)".into(),
        Who::Node(_) => format!("'{who}' is no member of this cluster"),
        Who::Certificate(name, _) if is_of_a_node(name) => {
            format!("'{who}' is no member of this cluster")
        }
        Who::Token(..) => format!("the token of '{who}' is not in the node's access file"),
        _ => format!("'{who}' is not in the node's access file"),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use loglog_platform::Watched;
    use loglog_proto::NodeId;

    use super::*;
    use loglog_ingress::rights::{AccessFile, Right};

    #[test]
    fn a_removed_node_and_a_replaced_token_have_no_rights_left() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let digits: String = hash("new").iter().map(|byte| format!("{byte:02x}")).collect();
        let text = format!("[reports]\nmay = [\"read\"]\ntoken = \"sha256:{digits}\"\n");
        fs::write(file.path(), text).unwrap();
        let rights = Watched::open(file.path(), &[], AccessFile::read).unwrap();
        let access = Access { rights: Some(rights), ..Access::unprotected() };
        let [here, gone] = [1, 2].map(|node| Who::Node(NodeId::new(node).unwrap()));
        access.set_members(vec![NodeId::new(1).unwrap()]);
        assert_eq!((access.rights_of(&here), access.rights_of(&gone)), (Some(Rights::ALL), None));
        let [new, old] = ["new", "old"].map(|token| Who::Token("reports".into(), hash(token)));
        let rights = access.rights_of(&new).unwrap();
        assert!(rights.has(Right::Read) && !rights.has(Right::Append));
        assert_eq!(access.rights_of(&old), None);
    }
}
