package nspawn_test

import (
	"encoding/binary"
	"fmt"
	"testing"
	"unsafe"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/thread"
)

// installedFilters reads the seccomp filters of a process from the kernel, oldest first.
func installedFilters(t *testing.T, pid int) (filters [][]bpf.RawInstruction) {
	t.Helper()
	noError(t, thread.Run(func() error {
		if err := unix.PtraceSeize(pid); err != nil {
			return err
		}
		defer func() { _ = unix.PtraceDetach(pid) }() // the end of the thread detaches too
		if err := unix.PtraceInterrupt(pid); err != nil {
			return err
		}
		if _, err := unix.Wait4(pid, nil, unix.WALL, nil); err != nil {
			return err
		}
		for {
			code := make([]bpf.RawInstruction, unix.BPF_MAXINSNS)
			length, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SECCOMP_GET_FILTER,
				uintptr(pid), uintptr(len(filters)), uintptr(unsafe.Pointer(&code[0])), 0, 0)
			if errno == unix.ENOENT {
				return nil
			}
			if errno != 0 {
				return fmt.Errorf("read the filters: %w; the process must have one, and the test none", errno)
			}
			filters = append(filters, code[:length])
		}
	}))
	return filters
}

// systemCall is what a filter sees of a call.
type systemCall struct {
	number, arch uint32
	arguments    [3]uint64
}

// seccompData returns struct seccomp_data for package bpf, which loads each word as big-endian.
func (c systemCall) seccompData() []byte {
	data := make([]byte, 64)
	binary.BigEndian.PutUint32(data, c.number)
	binary.BigEndian.PutUint32(data[4:], c.arch)
	for i, argument := range c.arguments {
		binary.BigEndian.PutUint32(data[16+8*i:], uint32(argument))
		binary.BigEndian.PutUint32(data[20+8*i:], uint32(argument>>32))
	}
	return data
}

// evaluateFilters returns the verdict for each call. As in the kernel, the strictest action wins, and among equal ones
// the newest filter.
func evaluateFilters(t *testing.T, filters [][]bpf.RawInstruction, calls []systemCall) []int {
	t.Helper()
	action := func(verdict int) int32 { return int32(verdict & unix.SECCOMP_RET_ACTION_FULL) }
	verdicts := make([]int, len(calls))
	for age, filter := range filters {
		code, _ := bpf.Disassemble(filter) // Run fails at an unknown instruction
		program, err := bpf.NewVM(code)
		noError(t, err)
		for i, call := range calls {
			verdict, err := program.Run(call.seccompData())
			if err != nil {
				t.Fatal(err)
			}
			if age == 0 || action(verdict) <= action(verdicts[i]) {
				verdicts[i] = verdict
			}
		}
	}
	return verdicts
}
