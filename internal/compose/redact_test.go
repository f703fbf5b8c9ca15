package compose_test

import "testing"

func TestHide_LeavesASingleDigit(t *testing.T) {
	s := accept(t, write(t, "services: {web: {image: '192.0.2.1/$N:1.$V'}}\n-- .env --\nV=1\nN=app\n")).Service("web")
	contains(t, s.Hide("image", *s.App.Image), "192.0.2.1/${N}:1.1")
}
