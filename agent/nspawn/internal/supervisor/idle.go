package supervisor

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// installIdle writes a static program that sleeps until a signal ends it. muster's own binary cannot do that job: it
// needs the C library of the host.
func installIdle(r machine.Rootfs) error {
	const base, headerSize, segmentSize = 0x400000, 64, 56
	const size = uint64(headerSize + segmentSize + len(idleCode))
	header := elf.Header64{
		Ident:     [16]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
		Type:      uint16(elf.ET_EXEC),
		Machine:   uint16(idleMachine),
		Version:   uint32(elf.EV_CURRENT),
		Entry:     base + headerSize + segmentSize,
		Phoff:     headerSize,
		Ehsize:    headerSize,
		Phentsize: segmentSize,
		Phnum:     1,
	}
	segment := elf.Prog64{
		Type:   uint32(elf.PT_LOAD),
		Flags:  uint32(elf.PF_R | elf.PF_X),
		Vaddr:  base,
		Filesz: size,
		Memsz:  size,
		Align:  64 << 10,
	}
	var program bytes.Buffer
	for _, part := range []any{header, segment, []byte(idleCode)} {
		if err := binary.Write(&program, binary.LittleEndian, part); err != nil {
			return err
		}
	}
	if err := r.ReplaceFile("/", machine.IdleName, program.String(), 0o755); err != nil && !r.Has(machine.IdleName) {
		return fmt.Errorf("write its /%s: %w", machine.IdleName, err)
	}
	return nil
}
