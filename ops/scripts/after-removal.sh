#!/bin/sh
# Runs as root after the files have gone. It never deletes data: the log may hold records that
# nobody else has. The user stays too, because it may own delivered files anywhere.
set -eu
case ${1-} in
purge) rm -f /etc/forebay/forebay.toml ;;
remove | 0) ;; # the words of dpkg and of rpm
*) exit 0 ;;
esac

for dir in /etc/forebay /var/lib/forebay /var/lib/forebay-out; do
  if [ -d "$dir" ] && ! rmdir "$dir" 2>/dev/null; then
    echo "forebay: $dir is not empty, and stays"
  fi
done
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi
