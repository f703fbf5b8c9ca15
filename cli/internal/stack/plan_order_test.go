package stack_test

import "testing"

func TestUp_ExplainsAChangedUpdateOrder(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", firstMonth)
	c.muster(0, "up"+wait)
	c.write("compose.override.yaml", "services: {web: {deploy: {update_config: {order: start-first}}}}")
	c.muster(0, "up"+wait, "now starts before the old one stops", "keeps the number of serving replicas", "not surge")
	c.muster(0, "up -f compose.yaml --plan", "now stops before the new one starts", "take one replica down", "not surge")
}
