package probe

func Encode(p Packet) []byte         { return p.encode() }
func Decode(b []byte) (Packet, bool) { return decode(b) }
