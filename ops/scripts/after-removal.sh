#!/bin/sh
# Runs as root after the package's files have been removed. It never deletes data, because the log
# may contain the only copy of some records. It also keeps the forebay user, which may own delivered
# files anywhere on the system.
set -eu
case ${1-} in
purge) rm -f /etc/forebay/forebay.toml ;;
remove | 0) ;; # dpkg passes "remove", and rpm passes 0
*) exit 0 ;;
esac

for dir in /etc/forebay /var/lib/forebay /var/lib/forebay-out; do
  if [ -d "$dir" ] && ! rmdir "$dir" 2>/dev/null; then
    echo "forebay: keeping $dir, because it is not empty"
  fi
done
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi
