package supervisor

import "debug/elf"

const idleMachine = elf.EM_AARCH64

// idleCode calls ppoll without descriptors or a timeout in a loop.
const idleCode = "" +
	"\x00\x00\x80\xd2" + // mov x0, 0
	"\x01\x00\x80\xd2" + // mov x1, 0
	"\x02\x00\x80\xd2" + // mov x2, 0
	"\x03\x00\x80\xd2" + // mov x3, 0
	"\x28\x09\x80\xd2" + // mov x8, 73
	"\x01\x00\x00\xd4" + // svc 0
	"\xfa\xff\xff\x17" // b to the start
