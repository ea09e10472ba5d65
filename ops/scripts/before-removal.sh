#!/bin/sh
# Runs as root before the package's files are removed. During an upgrade, it does nothing.
set -eu
case ${1-} in
remove | 0) ;; # dpkg passes "remove", and rpm passes 0
*) exit 0 ;;
esac

if [ -d /run/systemd/system ]; then
  systemctl disable --now forebay.service || true
fi
# Remove the configuration file only if it is identical to the sample.
if [ -f /etc/forebay/forebay.toml ] &&
  [ "$(cat /etc/forebay/forebay.toml)" = "$(cat /usr/share/forebay/forebay.toml)" ]; then
  rm /etc/forebay/forebay.toml
fi
