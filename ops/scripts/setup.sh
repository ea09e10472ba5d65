#!/bin/sh
# Runs as root after dpkg, rpm or install.sh has installed the files. It creates anything that is
# missing, and never changes what already exists. It does not start or restart the gateway, because
# the nodes of a cluster must be restarted one at a time.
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

# The package does not own the configuration file, so an upgrade never prompts about it or replaces it.
if [ ! -e /etc/forebay/forebay.toml ] && [ ! -L /etc/forebay/forebay.toml ]; then
  install -o root -g forebay -m 640 /usr/share/forebay/forebay.toml /etc/forebay/forebay.toml
  echo "forebay: set brokers and topics in /etc/forebay/forebay.toml, then run: systemctl enable --now forebay"
fi

if [ -f /etc/systemd/system/forebay.service ]; then
  echo "forebay: /etc/systemd/system/forebay.service overrides the unit that was just installed." \
    "Remove that file, and add your own settings with: systemctl edit forebay" >&2
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if systemctl --quiet is-active forebay.service; then
    echo "forebay: the previous version is still running. When you are ready to restart it, run: systemctl restart forebay"
  fi
fi
