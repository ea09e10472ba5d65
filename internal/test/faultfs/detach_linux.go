package faultfs

import "golang.org/x/sys/unix"

// detach is the flag that unmounts a busy file system.
const detach = unix.MNT_DETACH
