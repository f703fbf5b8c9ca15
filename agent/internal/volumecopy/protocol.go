package volumecopy

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"hash/crc32"
)

// Agents of different versions exchange these types: add fields, and change none.

const (
	blockBytes = 64 << 10  // the unit of comparison
	batchBytes = 896 << 10 // of one answer; proxies often limit a body to 1 MiB
)

// request asks for the content of Parts, or else for a page of the list of files.
type request struct {
	Volume string
	Final  bool   // nothing may use the volume
	List   string // id of the list to continue; empty: make a new one
	From   int    // position in that list
	Parts  []part
}

type answer struct {
	Failure string
	List    string // if it is not the requested one, that is gone
	Entries []*entry
	More    bool
	Parts   []content // in the order of the request
}

// entry describes a file of any type. In a list, directories precede their content.
type entry struct {
	Path     string // relative to the volume, which itself is "."
	Mode     uint32 // with the type
	UID, GID uint32
	Device   uint64 // of a device file
	Target   string // of a symbolic link
	LinkTo   string // an earlier path of the same inode
	Accessed timestamp
	Stamp    stamp
	// Settled reports that each later change of the file changes its Stamp.
	Settled    bool
	Data       []extent // the rest of a regular file is holes
	Attributes map[string]string
}

type timestamp struct{ Sec, Nsec int64 }

type inode struct{ Device, Number uint64 }

// stamp identifies a version of a file.
type stamp struct {
	Inode             inode
	Size              int64
	Modified, Changed timestamp
}

type extent struct{ Offset, Length int64 }

// part is a range of a file, with the checksums of the blocks that the copy has there.
type part struct {
	Path  string
	Range extent
	Sums  [][sha256.Size]byte
}

// content has the blocks of a part. A block is empty if it matches its checksum.
type content struct {
	Stamp  stamp // after they were read; zero: the file is gone
	Blocks [][]byte
}

// encode returns a message that ends with its checksum.
func encode(message any) []byte {
	var b bytes.Buffer
	_ = gob.NewEncoder(&b).Encode(message) // cannot fail for the types above
	return binary.BigEndian.AppendUint32(b.Bytes(), crc32.ChecksumIEEE(b.Bytes()))
}

func decode(b []byte, message any) error {
	end := len(b) - crc32.Size
	if end < 0 || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return errors.New("a message was damaged in transit")
	}
	return gob.NewDecoder(bytes.NewReader(b[:end])).Decode(message)
}

// weight estimates the bytes of an entry in a message.
func (e *entry) weight() int {
	n := 128 + len(e.Path) + len(e.Target) + len(e.LinkTo) + 16*len(e.Data)
	for name, value := range e.Attributes {
		n += len(name) + len(value)
	}
	return n
}
