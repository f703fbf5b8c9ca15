package model

import "strings"

// UploadScheme is the scheme of a deployUrl that names a file on the server: upload://SHA256/NAME.
const UploadScheme = "upload"

// Upload is a file that the server stores for services: a tar file or a single executable.
type Upload struct {
	URL    string `json:"url,omitempty"` // for DeployServiceInput.DeployURL
	SHA256 string `json:"sha256"`        // in lower-case hex
	Size   int64  `json:"size"`          // in bytes
}

// UploadURL returns the deployUrl of an upload. A single executable gets the name in its instance.
func UploadURL(sha256, name string) string { return UploadScheme + "://" + sha256 + "/" + name }

// UploadChecksum returns the SHA-256 checksum in the URL of an upload, or "" for any other text.
func UploadChecksum(deployURL string) string {
	rest, ok := strings.CutPrefix(deployURL, UploadScheme+"://")
	if !ok {
		return ""
	}
	sum, name, _ := strings.Cut(rest, "/")
	if CheckDigest("deployUrl", "sha256:"+sum) != nil || CheckName("deployUrl", name) != nil {
		return ""
	}
	return sum
}

// checkUpload validates the URL of an upload and the optional checksum beside it.
func checkUpload(deployURL, sha256 string) error {
	switch sum := UploadChecksum(deployURL); {
	case sum == "":
		return InvalidField("deployUrl", "%.160q is not the URL of an upload; use the url that PUT /uploads/NAME "+
			"returned, which has the form upload://SHA256/NAME", deployURL)
	case sha256 != "" && !strings.EqualFold(sha256, sum):
		return InvalidField("sha256", "the upload has the checksum %s, not %.80q", sum, sha256)
	}
	return nil
}

// StoredFiles returns the files on the server that a service needs: the ids of its mounted files, and the checksum of
// its upload.
func (s *Service) StoredFiles() []string {
	if s.Gone() {
		return nil
	}
	names := s.Runtime.MountedFileIDs()
	if checksum := UploadChecksum(s.DeployURL); checksum != "" {
		names = append(names, checksum)
	}
	return names
}
