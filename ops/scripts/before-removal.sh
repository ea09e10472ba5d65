#!/bin/sh
# Runs as root before the files go. An upgrade calls it too, and then it does nothing.
set -eu
case ${1-} in
remove | 0) ;; # the words of dpkg and of rpm
*) exit 0 ;;
esac

if [ -d /run/systemd/system ]; then
  systemctl disable --now forebay.service || true
fi
# A configuration that nobody has changed is not worth keeping.
if [ -f /etc/forebay/forebay.toml ] &&
  [ "$(cat /etc/forebay/forebay.toml)" = "$(cat /usr/share/forebay/forebay.toml)" ]; then
  rm /etc/forebay/forebay.toml
fi
