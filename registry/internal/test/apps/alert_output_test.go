package apps_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	. "github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func upWithBackups(a *Alerted) {
	a.Must(a.SetVolumeBackupKey(Ctx, "", false))
	in := ShopFile("web @data")
	in.Apps[0].App.BackupEvery = new(time.Hour)
	a.Up(in)
	a.Wait(2 * time.Minute)
}

func failBackupCommands(a *Alerted) {
	a.Disks.Failure, a.Disks.FailureOutput = NewFailure+": "+PrivateRow, PrivateRow
}

func TestAlerts_LeaveOutReportedOutput(t *testing.T) {
	t.Parallel()
	// Each case returns the object whose explanation has to keep the output.
	for name, fail := range map[string]func(*Alerted) string{
		"service": func(a *Alerted) string {
			a.Acts["web"] = "fail"
			in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"web"}}
			a.Must(a.DeployService(Ctx, in))
			return "svc-1"
		},
		"replica": func(a *Alerted) string {
			a.Up(ShopFile("db", "web db:STARTED"))
			a.Acts["db"] = "crash"
			return "shop/db"
		},
		"first release": func(a *Alerted) string {
			a.Acts["serve"] = "fail"
			a.MustDeploy(WebApp(1))
			return "web"
		},
		"migration": func(a *Alerted) string {
			a.Up(ThreeTiers("migrate", "web"))
			a.Acts["next"] = "fail"
			a.Apply(ThreeTiers("next", "web2"))
			return "shop/migrate"
		},
		"job": func(a *Alerted) string {
			a.Up(ShopFile("web"))
			a.Acts["tidy"] = "fail"
			a.SetJob(TidyJob("1 0 * * *"))
			return "shop/tidy"
		},
		"backup": func(a *Alerted) string {
			upWithBackups(a)
			failBackupCommands(a)
			a.SkipHours(2)
			return "shop/web"
		},
		"backup before an update": func(a *Alerted) string {
			upWithBackups(a)
			failBackupCommands(a)
			in := ShopFile("web=web2 @data")
			in.Backup = new(true)
			a.Apply(in)
			return "shop"
		},
		"test restore": func(a *Alerted) string {
			upWithBackups(a)
			live, alter := a.ReplicasOf(a.View().AppAt("shop/web"))[0].ID, a.Alter
			a.Alter = func(n *model.Node, m *model.InstanceReportInput) {
				for k := range m.Services {
					Act(&m.Services[k], When(m.Services[k].ID != live, "fail"))
				}
				alter(n, m)
			}
			a.Must(a.VerifyVolumeBackup(Ctx, "data"))
			return "shop/web"
		},
	} {
		t.Run(name, func(t *testing.T) {
			WithAlerts(t, func(_ *testing.T, a *Alerted) {
				a.QuoteOutput()
				subject := fail(a)
				a.Wait(3 * time.Minute)
				a.Has(a.Explain(subject), NewFailure+": "+PrivateRow)
				a.Has(fmt.Sprint(a.Decode(a.Hook.Accepted())), NewFailure+" (see its log)", "!eve@", "!owes")

				reopen(a, Setup{})
				a.AddTarget(model.AddAlertTargetInput{Name: "later", URL: a.Other.URL})
				a.Wait(2 * time.Minute)
				a.Has(fmt.Sprint(a.Decode(a.Other.Accepted())), NewFailure+" (see its log)", "!eve@", "!owes")
			})
		})
	}
}
