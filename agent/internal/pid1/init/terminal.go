package main

import (
	"errors"
	"syscall"
	"unsafe"
)

// Constants of linux/major.h and asm-generic/ioctls.h.
const (
	terminalMajor = 136
	openPeer      = 0x5441 // TIOCGPTPEER
)

// newTerminal is newOutput with a terminal in place of the pipe.
func newTerminal(log int) (*output, int, error) {
	const flags = syscall.O_RDWR | syscall.O_NOCTTY | syscall.O_CLOEXEC
	ours, err := syscall.Open("/dev/pts/ptmx", flags, 0)
	if err != nil {
		return nil, -1, err
	}
	control := func(request uintptr, argument unsafe.Pointer) bool {
		_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(ours), request, uintptr(argument))
		return errno == 0
	}
	var unlocked int32
	control(syscall.TIOCSPTLCK, unsafe.Pointer(&unlocked)) // opening the peer notices an error
	var mode syscall.Termios
	if control(syscall.TCGETS, unsafe.Pointer(&mode)) {
		mode.Oflag &^= syscall.ONLCR // lines of the log end as without a terminal
		control(syscall.TCSETS, unsafe.Pointer(&mode))
	}
	theirs, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(ours), openPeer, flags)
	if errno != 0 {
		return nil, -1, errors.Join(errno, syscall.Close(ours))
	}
	return startOutput(ours, log), int(theirs), nil
}
