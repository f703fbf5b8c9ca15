package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"io"
)

// The seal at the end of a backup is a SHA-256 of everything before it, in a frame that zstd decoders skip.
const (
	sealMagic = 0x184D2A5D
	sealSize  = 8 + sha256.Size
)

func sealOf(sum hash.Hash) []byte {
	seal := binary.LittleEndian.AppendUint32(nil, sealMagic)
	seal = binary.LittleEndian.AppendUint32(seal, sha256.Size)
	return sum.Sum(seal)
}

// sealed forwards reads and computes the SHA-256 of everything except the last sealSize bytes, which are the seal.
type sealed struct {
	from io.Reader
	sum  hash.Hash
	last []byte
	err  error // a read error of the source; the backup itself may be intact
}

func (s *sealed) Read(p []byte) (int, error) {
	n, err := s.from.Read(p)
	s.last = append(s.last, p[:n]...)
	if more := len(s.last) - sealSize; more > 0 {
		s.sum.Write(s.last[:more])
		s.last = append(s.last[:0], s.last[more:]...)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// whole reports whether the content matches the seal. It is valid after reading to the end.
func (s *sealed) whole() bool { return bytes.Equal(s.last, sealOf(s.sum)) }
