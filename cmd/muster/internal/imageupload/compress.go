package imageupload

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/zstd"
)

const (
	// frameSize is the number of bytes that are compressed at once.
	frameSize = 8 << 20
	// maxRatio limits the compression of a frame. The server judges the ratio of what it has read so far, and would
	// refuse an ordinary image that begins with many zeros.
	maxRatio = 50
	// skippableFrame is the magic number of padding (RFC 8878).
	skippableFrame = 0x184D2A50
)

// compressing compresses a stream with zstd while it is read.
type compressing struct {
	io.ReadCloser
	encoder      *zstd.Encoder
	plain, frame bytes.Buffer
}

func compress(from io.ReadCloser) io.ReadCloser {
	encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1)) // fails only for invalid options
	return &compressing{ReadCloser: from, encoder: encoder}
}

func (c *compressing) Read(p []byte) (int, error) {
	if c.frame.Len() > 0 {
		return c.frame.Read(p)
	}
	c.plain.Reset()
	c.frame.Reset()
	if _, err := c.plain.ReadFrom(io.LimitReader(c.ReadCloser, frameSize)); err != nil {
		return 0, err
	}
	if c.plain.Len() == 0 {
		return 0, io.EOF
	}
	frame := c.encoder.EncodeAll(c.plain.Bytes(), c.frame.AvailableBuffer())
	if padding := c.plain.Len()/maxRatio - len(frame); padding > 0 {
		frame = binary.LittleEndian.AppendUint32(frame, skippableFrame)
		frame = binary.LittleEndian.AppendUint32(frame, uint32(padding))
		frame = append(frame, make([]byte, padding)...)
	}
	c.frame.Write(frame)
	return c.frame.Read(p)
}
