//! The file in which a new node keeps who has taken it in, until its log names the members. After
//! a restart it would otherwise have to believe anybody again (S22).

use loglog_proto::crc32c;

use crate::dir::DataDir;
use crate::error::{IoFailure, Meant};
use crate::names;
use crate::vfs::{OpenMode, read_full_at, remove_if_there};

/// More than the members can take.
const BYTES_MAX: usize = 16 << 10;

impl DataDir {
    /// What [`DataDir::keep_introduction`] was given; `None` if it is missing or damaged.
    pub fn introduction(&self) -> Result<Option<Vec<u8>>, IoFailure> {
        let path = self.path().join(names::INTRODUCTION);
        if !self.vfs().exists(&path).meant("look for", &path)? {
            return Ok(None);
        }
        let file = self.vfs().open(&path, OpenMode::Read).meant("open", &path)?;
        let mut bytes = vec![0; BYTES_MAX];
        let len = read_full_at(&*file, &mut bytes, 0).meant("read", &path)?;
        let is_whole = |(members, crc): &(&[u8], &[u8; 4])| crc32c(members).to_le_bytes() == **crc;
        Ok(bytes[..len].split_last_chunk().filter(is_whole).map(|(members, _)| members.to_vec()))
    }

    /// Keeps the encoded members, durably.
    pub fn keep_introduction(&self, members: &[u8]) -> Result<(), IoFailure> {
        let path = self.path().join(names::INTRODUCTION);
        remove_if_there(&**self.vfs(), &path)?;
        let file = self.vfs().open(&path, OpenMode::CreateNew).meant("create", &path)?;
        let bytes = [members, &crc32c(members).to_le_bytes()].concat();
        file.write_all_at(&bytes, 0).meant("write", &path)?;
        file.sync_all().meant("sync", &path)?;
        self.vfs().sync_dir(self.path()).meant("sync", self.path())
    }
}
