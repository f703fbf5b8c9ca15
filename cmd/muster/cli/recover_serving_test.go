package cli_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

func TestRecover_SendsTheConfirmationOnlyWithItsCode(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		code, field := model.Conflict, model.EvenIfServingField
		if strings.Contains(string(body), `"evenIfServing":true`) {
			code, field = model.NotFound, ""
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"errors":[{"message":"no","extensions":{"code":%q,"field":%q}}]}`, code, field)
	}))
	defer server.Close()
	for _, command := range []string{
		"app recover shop/db", "project recover shop", "volume restore shop.db", "volume import shop.db " + t.TempDir(),
	} {
		for flag, want := range map[string]int{
			"":                                exit.Conflict,
			" --acknowledge APP_STILL_SERVES": exit.NotFound,
			" --acknowledge PATH_OPENED":      exit.Conflict,
		} {
			env := map[string]string{"MUSTER_SERVER": server.URL, "MUSTER_KEY": someKey}
			if code, _, said := run(env, strings.Fields(command+flag)...); code != want {
				t.Errorf("%s%s ended with %d, want %d: %s", command, flag, code, want, said)
			}
		}
	}
}
