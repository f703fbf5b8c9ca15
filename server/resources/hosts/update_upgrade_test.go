package hosts_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The record in which muster 0.11.0 lets shop.localhost move from the first app to the second, and then lose its login.
const (
	earlierWanted = `{"name": "shop.localhost", "appId": "%[2]s", "appName": "shop/proxy", "port": 80}`
	earlierRecord = `{"changes": [{"key": "shop.localhost", "version": 2, "wanted": ` + earlierWanted + `,
		"from": "%[1]s", "to": "%[2]s", "fromRelease": 1, "lifts": ["logins"], "awaits": {"%[2]s": 0, "%[3]s": 2}}]}`
	earlierSecrets = `{"shop.localhost": {"wanted": {}, "stored": "map[\"ann\":\"` + cheapHash + `\"] [] \"\" []"}}`
)

// If an earlier muster left a domain's change waiting, the domain moves when the proxy works and loses its login only
// when the whole update has succeeded.
func TestUpgrade_CompletesAnUpdateWhoseDomainWaits(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web | shop.localhost login", "api"))
		s.Acts["proxy"], s.Acts["api2"] = "sick", "sick"
		update := composeFile("web | shop.localhost login", "proxy", "api=api2")
		update.Apps[1].App.Deadline, update.Apps[2].App.Deadline = new(time.Hour), new(time.Hour)
		s.Apply(update)
		record := json.RawMessage(fmt.Sprintf(earlierRecord, appID(s, "web"), appID(s, "proxy"), appID(s, "api")))
		fixture.Commit(t, s.Registry, func(_ state.View, w *state.Writes) error {
			rows := state.Kind[json.RawMessage](model.KindSetting)
			return rows.Put(w, "deferred-hosts/shop", &record, []byte(earlierSecrets), "a domain waits")
		})

		s.RestartServer()
		fixture.Equal(t, "the answers while both wait", []string{"web login"}, watchVisitor(s, "shop.localhost"))

		delete(s.Acts, "proxy")
		s.Advance(time.Minute)
		fixture.Equal(t, "the answer when the proxy works", []string{"proxy>web login"}, visit(s, "shop.localhost"))

		delete(s.Acts, "api2")
		s.Reach(model.ProjectRunning, "")
		fixture.Equal(t, "the answer in the end", []string{"proxy>web"}, visit(s, "shop.localhost"))
		s.WritesNothing()
	})
}
