package volumetar

import (
	"strings"
)

// attributePrefix begins the PAX record of an extended attribute. The key of a record cannot contain "=", so names
// are escaped as GNU tar expects them.
const attributePrefix = "SCHILY.xattr."

func recordsOf(attributes map[string][]byte) map[string]string {
	escape := strings.NewReplacer("=", "%3D", "%3D", "%253D", "%25", "%2525")
	records := map[string]string{}
	for name, value := range attributes {
		records[attributePrefix+escape.Replace(name)] = string(value)
	}
	return records
}

func attributesOf(records map[string]string) map[string][]byte {
	unescape := strings.NewReplacer("%3D", "=", "%25", "%")
	attributes := map[string][]byte{}
	for key, value := range records {
		if name, ok := strings.CutPrefix(key, attributePrefix); ok {
			attributes[unescape.Replace(name)] = []byte(value)
		}
	}
	return attributes
}
