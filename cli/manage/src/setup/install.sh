#!/bin/sh
# Installs this folder's files in /etc/loglog, and starts the node. Run it as root on its host, after
# the Debian package. With --join the node waits for `loglog members replace`. With --restore the first
# host first restores the archive, and further arguments go to `loglog restore`.
set -eu
cd "$(dirname "$0")"
case ${1-} in
    "" | --join) ;;
    --restore) [ -f restore-from ] || { echo "this host has no archive to restore" >&2 && exit 2; } ;;
    *) echo "$0 takes only --join or --restore" >&2 && exit 2 ;;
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
if [ "${1-}" = --join ]; then
    sed -i 's/^join = false/join = true/' "$etc/loglogd.toml"
elif [ "${1-}" = --restore ]; then
    shift
    (
        set -a
        # shellcheck source=/dev/null
        [ ! -f environment ] || . ./environment
        runuser -u loglog -- loglog restore --config "$etc/loglogd.toml" "$@" \
            "$(cat restore-from)"
    )
fi
[ ! -f second ] || systemctl enable "$unit"
systemctl restart --no-block "$unit"
echo "The node starts. See how with: journalctl -fu $unit"
