//! A node as a process on this machine: clients come through a Unix socket, and its file's
//! permissions say who may.

use std::io::IoSlice;
use std::mem::MaybeUninit;
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;

use rustix::io::Errno;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};

use crate::kit::unix_socket::{loglog, with_socket};

/// Without a port, over the socket alone; and a daemon that nobody could reach is none.
#[test]
fn it_may_be_the_only_way() {
    let dir = tempfile::tempdir().unwrap();
    let (options, socket) = with_socket(&dir);
    let node = options.clone().set("listen.client=").set("listen.peer=").start();
    assert_eq!(node.address(), format!("unix:{socket}"));
    assert!(loglog(&[], &socket, &["end"]).status.success());
    assert_eq!(node.stop().0.code(), Some(0));
    let (status, said) = options.set("listen.client=").set("listen.unix=").start_refused();
    assert_eq!(status.code(), Some(2));
    assert!(said.contains("no client could reach"), "{said}");
}

/// What is no socket is nobody's to remove.
#[test]
fn a_file_in_its_place_is_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    let (options, socket) = with_socket(&dir);
    std::fs::write(&socket, "precious").unwrap();
    let (status, said) = options.start_refused();
    assert_eq!(status.code(), Some(1));
    assert!(said.contains("no socket"), "{said}");
    assert_eq!(std::fs::read(&socket).unwrap(), b"precious");
}

/// Regression: the node had to close a lingering socket, and stood still meanwhile.
#[test]
fn a_client_cannot_send_file_descriptors() {
    if let Err(error) = loglog_platform::refuse_descriptors(UnixStream::pair().unwrap().0) {
        return println!("skipped: this kernel cannot refuse them ({error})");
    }
    let dir = tempfile::tempdir().unwrap();
    let (options, socket) = with_socket(&dir);
    let _node = options.start();
    let client = UnixStream::connect(socket).unwrap();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut beside = SendAncillaryBuffer::new(&mut space);
    let descriptors = [client.as_fd()];
    assert!(beside.push(SendAncillaryMessage::ScmRights(&descriptors)));
    let sent = sendmsg(&client, &[IoSlice::new(&[0])], &mut beside, SendFlags::empty());
    assert_eq!(sent, Err(Errno::PERM));
}
