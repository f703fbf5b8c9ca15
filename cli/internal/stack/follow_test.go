package stack_test

import "testing"

func TestFollow_SaysThatAProjectFollowsNothing(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", copiedFile)
	c.muster(0, "up")
	c.muster(3, "project follow shop", "has no automatic updates")
}
