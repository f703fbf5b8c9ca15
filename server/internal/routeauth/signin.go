package routeauth

import (
	"encoding/json"
	"mime"
	"net/http"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// SignIn exchanges a one-time code for an access key: POST /sign-in with {"code": "…"} responds with {"key": "…"}.
func (a *Authenticator) SignIn() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != "application/json" {
			respond.ErrorStatus(w, http.StatusUnsupportedMediaType,
				model.Errorf(model.Invalid, "send the code as application/json"))
			return
		}
		var in struct {
			Code string `json:"code"`
		}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&in); err != nil {
			respond.Error(w, model.Errorf(model.Invalid, `send a JSON object such as {"code": "…"}`))
			return
		}
		addr := RemoteAddr(r)
		key, err := a.options.Keys.RedeemSignIn(r.Context(), in.Code, addr.String())
		if err != nil {
			if model.CodeOf(err) == model.Unauthenticated {
				err = a.failed(addr, "signIn", err)
			}
			respond.Refusal(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(map[string]string{"key": key})
	})
}

// SignOut ends the browser session of the caller: POST /sign-out.
func (a *Authenticator) SignOut() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := a.options.Keys.SignOut(r.Context()); err != nil {
			respond.Refusal(w, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}
