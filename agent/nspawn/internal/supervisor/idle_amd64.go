package supervisor

import "debug/elf"

const idleMachine = elf.EM_X86_64

// idleCode calls pause in a loop.
const idleCode = "" +
	"\xb8\x22\x00\x00\x00" + // mov eax, 34
	"\x0f\x05" + // syscall
	"\xeb\xf7" // jmp to the start
