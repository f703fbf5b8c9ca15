package imageupload

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/ulikunitz/xz"
)

const xzMagic = "\xfd7zXZ\x00"

// convertXZ returns an xz archive in a compression that the server reads, and any other as it is. The header of an xz
// file chooses how much memory its decoder takes, which the server should not risk.
func convertXZ(body io.ReadCloser) (io.ReadCloser, error) {
	type stream struct {
		io.Reader
		io.Closer
	}
	buffered := bufio.NewReaderSize(body, 256<<10)
	magic, err := buffered.Peek(len(xzMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, body.Close())
	}
	if string(magic) != xzMagic {
		if file, ok := body.(io.Seeker); ok { // the client can send a file again after a failure
			if _, err := file.Seek(0, io.SeekStart); err == nil {
				return body, nil
			}
		}
		return stream{buffered, body}, nil
	}
	plain, err := xz.NewReader(buffered)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the xz file is damaged: %w", err), body.Close())
	}
	return compress(stream{plain, body}), nil
}
