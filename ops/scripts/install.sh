#!/bin/sh
# Installs the files in this script's directory. With --uninstall, removes the installed files.
#
#   PREFIX    the installation prefix; defaults to /usr/local
#   DESTDIR   a staging directory that is prepended to PREFIX, for building packages
#
# When run as root on Linux without DESTDIR, it also creates the forebay user, its directories and
# /etc/forebay/forebay.toml.
set -eu
umask 022
prefix=${PREFIX:-/usr/local}
case $prefix in
*[!A-Za-z0-9/._+-]* | [!/]*)
  echo "invalid PREFIX '$prefix': expected an absolute path that contains only letters, digits and . _ + -, because it is used in the systemd unit" >&2
  exit 2
  ;;
esac
prefix=${prefix%/}
case ${DESTDIR-} in
'' | /*) to=${DESTDIR-}$prefix ;;
*) to=$PWD/$DESTDIR$prefix ;;
esac
cd "$(dirname "$0")"

relocated() { sed -e "s|/usr/bin/forebay|$prefix/bin/forebay|g" -e "s|/usr/share/|$prefix/share/|g" "$1"; }
on_this_machine() { # SCRIPT ARGUMENT
  if [ -z "${DESTDIR-}" ] && [ "$(id -u)" = 0 ] && [ "$(uname)" = Linux ]; then
    sh -c "$(relocated "scripts/$1")" "$1" "$2"
  fi
}
files() { find bin lib share -type f; }

case ${1-} in
'')
  if ! mkdir -p "$to/bin" || [ ! -w "$to/bin" ]; then
    echo "cannot write to $to/bin: install as root (make install SUDO=sudo), or set PREFIX" >&2
    exit 1
  fi
  files | while read -r file; do
    mkdir -p "$to/${file%/*}"
    # Renaming the new file into place works even while the program is running.
    case $file in
    *.service) relocated "$file" ;;
    *) cat "$file" ;;
    esac >"$to/$file.new"
    case $file in bin/*) chmod 755 "$to/$file.new" ;; esac
    mv -f "$to/$file.new" "$to/$file"
  done
  echo "installed $to/bin/forebay"
  on_this_machine setup.sh configure
  ;;
--uninstall)
  if [ ! -e "$to/bin/forebay" ]; then
    echo "$to/bin/forebay does not exist: set PREFIX to the value that was used to install it" >&2
    exit 1
  fi
  on_this_machine before-removal.sh remove
  files | while read -r file; do rm -f "$to/$file"; done
  find share/forebay share/doc/forebay -depth -type d | while read -r dir; do rmdir "$to/$dir" 2>/dev/null || true; done
  on_this_machine after-removal.sh remove
  ;;
*)
  echo "usage: [PREFIX=/usr/local] [DESTDIR=DIR] $0 [--uninstall]" >&2
  exit 2
  ;;
esac
