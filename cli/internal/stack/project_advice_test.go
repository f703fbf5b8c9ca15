package stack_test

import "testing"

func TestAppCommands_NameTheCommandForAProject(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", threeServices)
	c.muster(0, "up")
	c.muster(3, "rm shop", "run muster down -p shop")
	c.muster(3, "app rollback shop", "run muster project rollback shop")
	c.muster(3, "rm blog", "not muster down")
	c.muster(0, "app show shop/web")
	t.Chdir(t.TempDir())
	c.muster(0, "down -p shop")
}
