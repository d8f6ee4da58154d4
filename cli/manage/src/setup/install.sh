#!/bin/sh
# Installs this folder's files in /etc/loglog, and starts the node. Run it as root on its host, after
# the Debian package. An option says where the node gets its log:
#   --join          It waits for `loglog members replace`.
#   --backup DIR    It begins with its own backup.
#   --restore …     The first host restores the archive. The rest goes to `loglog restore`.
#   --recover …     The first host takes its old directory. The rest goes to `loglog recover`.
set -eu
cd "$(dirname "$0")"
case ${1-} in
    "" | --join) ;;
    --restore) [ -f restore-from ] || { echo "this host has no archive to restore" >&2 && exit 2; } ;;
    --recover) [ -f recover-from ] || { echo "this host has no log to recover" >&2 && exit 2; } ;;
    --backup) [ -f "${2-}/meta" ] || { echo "name the whole path of a backup" >&2 && exit 2; } ;;
    *) echo "$0 takes only --join, --backup, --restore or --recover" >&2 && exit 2 ;;
esac
etc=/etc/loglog unit=loglogd
[ ! -f second ] || etc=/etc/loglog/second unit=loglogd-second
# With cluster.join, the check also passes for a node that is not yet in cluster.nodes.
settings=$(loglogd --config loglogd.toml --set cluster.join=true --print-config)
setting() {
    printf '%s\n' "$settings" | sed -n "/^\[$1\]/,/^\$/s/^$2 = \"\([^\"]*\)\".*/\1/p"
}
cluster=$(setting cluster id) data=$(setting data dir)
install -d -o loglog -m 700 /var/lib/loglog
# The file `new` lets the node begin with an empty directory once. If this host has had the cluster
# before, the directory is empty because its disk is missing, and only --join allows that.
if [ "${1-}" = --join ] || { [ $# = 0 ] && ! grep -qsF "${cluster:?}" "$etc/loglogd.toml"; }; then
    install -d -o loglog -m 700 "${data:?}"
    install -o loglog -m 600 /dev/null "$data/new"
fi
install -D -o loglog -m 600 -t "$etc/tls" tls/*
install -o loglog -m 600 -t "$etc" loglogd.toml access.toml
if [ -f environment ]; then
    install -o loglog -m 600 -t "$etc" environment
fi
if [ -f archive-folder ]; then
    folder=$(cat archive-folder)
    install -d -o loglog -m 700 "$folder"
    mkdir -p "/etc/systemd/system/$unit.service.d"
    printf '[Unit]\nRequiresMountsFor=%s\n[Service]\nReadWritePaths=%s\n' "$folder" "$folder" \
        >"/etc/systemd/system/$unit.service.d/archive.conf"
    systemctl daemon-reload
fi
as_daemon() (
    set -a
    # shellcheck source=/dev/null
    [ ! -f environment ] || . ./environment
    runuser -u loglog -- "$@"
)
if [ "${1-}" = --join ]; then
    sed -i 's/^join = false/join = true/' "$etc/loglogd.toml"
elif [ "${1-}" = --backup ]; then
    as_daemon loglog backup "$2" "$data"
elif [ "${1-}" = --restore ]; then
    shift
    as_daemon loglog restore --config "$etc/loglogd.toml" "$@" "$(cat restore-from)"
elif [ "${1-}" = --recover ]; then
    shift
    old=$(cat recover-from)
    if [ -f "$old/meta" ] || [ $# = 0 ]; then
        set -- "$@" "$old"
    fi
    systemctl stop "$unit"
    as_daemon loglog recover --config "$etc/loglogd.toml" "$@"
fi
[ ! -f second ] || systemctl enable "$unit"
systemctl restart --no-block "$unit"
echo "The node starts. See how with: journalctl -fu $unit"
