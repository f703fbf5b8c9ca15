package firstboot

import (
	"encoding/base64"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
)

// maxArchiveDepth limits the archives inside an archive.
const maxArchiveDepth = 8

// userDataPart is a decoded part of a MIME archive, or user data that is no archive.
type userDataPart struct {
	mediaType string // "": none is declared
	text      string
}

// isPlainConfig reports whether cloud-init parses a part as a cloud-config, without filling it in first.
func (p userDataPart) isPlainConfig() bool {
	firstLine, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(p.text)), "\n")
	if otherFormat().MatchString(firstLine) {
		return false
	}
	return p.mediaType == "text/cloud-config" || strings.HasPrefix(firstLine, "#cloud-config")
}

// configParts returns the parts of user data that may be a cloud-config.
func configParts(userData string) []userDataPart {
	parts := []userDataPart{{text: userData}}
	message, err := mail.ReadMessage(strings.NewReader(userData))
	if err == nil && message.Header.Get("Content-Type") != "" {
		parts = splitParts(textproto.MIMEHeader(message.Header), message.Body, maxArchiveDepth)
	}
	return slices.DeleteFunc(parts, func(part userDataPart) bool { return strings.HasPrefix(part.text, "#!") })
}

// splitParts returns the parts of a MIME entity, which is an archive or a single part.
func splitParts(header textproto.MIMEHeader, body io.Reader, depth int) (parts []userDataPart) {
	mediaType, parameters, _ := mime.ParseMediaType(header.Get("Content-Type"))
	if parameters["boundary"] == "" || depth == 0 {
		if strings.EqualFold(header.Get("Content-Transfer-Encoding"), "base64") {
			body = base64.NewDecoder(base64.StdEncoding, body)
		}
		text, _ := io.ReadAll(body) // cloud-init also takes a part whose end is not marked
		return []userDataPart{{mediaType, string(text)}}
	}
	archive := multipart.NewReader(body, parameters["boundary"])
	for {
		part, err := archive.NextPart()
		if err != nil {
			return parts
		}
		parts = append(parts, splitParts(part.Header, part, depth-1)...)
	}
}
