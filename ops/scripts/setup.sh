#!/bin/sh
# Runs as root after the files are in place: from dpkg, from rpm and from install.sh. It makes
# what is missing, and changes nothing that is there. It neither starts nor restarts the gateway,
# because the nodes of a cluster must restart one by one.
set -eu
PATH=$PATH:/usr/sbin:/sbin
case ${1-} in abort-*) exit 0 ;; esac

getent group forebay >/dev/null || groupadd --system forebay
getent passwd forebay >/dev/null || useradd --system --gid forebay --no-create-home \
  --home-dir /var/lib/forebay --shell /usr/sbin/nologin --comment 'Forebay ingestion gateway' forebay

for dir in /var/lib/forebay /var/lib/forebay-out; do
  [ -e "$dir" ] || install -d -o forebay -g forebay -m 750 "$dir"
done
[ -e /etc/forebay ] || install -d -o root -g forebay -m 750 /etc/forebay

# The configuration is no file of the package. So an upgrade never asks about it or replaces it.
if [ ! -e /etc/forebay/forebay.toml ] && [ ! -L /etc/forebay/forebay.toml ]; then
  install -o root -g forebay -m 640 /usr/share/forebay/forebay.toml /etc/forebay/forebay.toml
  echo "forebay: set brokers and topics in /etc/forebay/forebay.toml, then run: systemctl enable --now forebay"
fi

if [ -f /etc/systemd/system/forebay.service ]; then
  echo "forebay: /etc/systemd/system/forebay.service hides the unit that was just installed." \
    "Remove it, and put your own settings into: systemctl edit forebay" >&2
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if systemctl --quiet is-active forebay.service; then
    echo "forebay: the old program still runs. When it suits you, run: systemctl restart forebay"
  fi
fi
