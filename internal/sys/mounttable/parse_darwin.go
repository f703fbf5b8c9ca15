package mounttable

// Parse returns nil, because only Linux has the file mountinfo.
func Parse([]byte) []*Mount { return nil }
