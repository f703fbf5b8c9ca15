package browsertest_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

const (
	editor      = ".graphiql-query-editor"
	response    = ".graphiql-response"
	chosenName  = ".graphiql-execute-button-name"
	showHistory = `[aria-label="Show History"]`
)

func visitPlayground(addr string) step {
	return chromedp.Steps(chromedp.Navigate("http://"+addr+"/playground/"), shows(editor, "Welcome"))
}

// chooseOperation chooses an operation in the menu of the run button.
func chooseOperation(name string) step {
	return chromedp.Steps(
		chromedp.Click("button.graphiql-execute-button-operation"),
		chromedp.Click(fmt.Sprintf(`//*[@role="menuitemradio"]//span[text()=%q]`, name)),
		shows(chosenName, name),
		holds(`!document.querySelector("[role=menu]")`),
	)
}

// writeInNewTab opens a tab with a text.
func writeInNewTab(text string) step {
	const write = `(__MONACO.editor.getEditors().find(e => e.getDomNode().closest(%q)).setValue(%q), true)`
	return chromedp.Steps(chromedp.Click(".graphiql-tab-add"), holds(fmt.Sprintf(write, editor, text)), tabHas(text))
}

func lacksText(element, text string) step {
	return holds(fmt.Sprintf(`!document.querySelector(%q).innerText.includes(%q)`, element, text))
}

// A query builder would rewrite the user's operation, and drop the arguments that it cannot show.
func TestPlayground_OffersOnlyDocumentationAndHistory(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	ctx, _ := open(t)

	do(t, ctx, visitPlayground(site.addr))

	got := value[[]string](t, ctx, `[...document.querySelectorAll("button[aria-label^='Show ']")].map(b => b.ariaLabel)`)
	if want := []string{"Show Documentation Explorer", "Show History"}; !slices.Equal(got, want) {
		t.Errorf("the side panels are %q, want %q", got, want)
	}
}

func TestPlayground_AnAnswerBelongsToTheChosenOperation(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	ctx, _ := open(t)
	do(t, ctx, visitPlayground(site.addr), writeInNewTab("query One { one: __typename }\nquery Two { two: __typename }"),
		chooseOperation("One"), chromedp.Click(execute), shows(response, `"one"`), shows(response, "200"))

	do(t, ctx, chooseOperation("Two"), lacksText(response, `"one"`), lacksText(response, "200"))
	screenshot(t, ctx, "other-operation")

	do(t, ctx, pressCtrlEnter(), shows(response, `"two"`), shows(response, "200"))

	// In the editor, the keys run the operation at the cursor, so that has to follow the menu.
	do(t, ctx, chooseOperation("One"), chooseOperation("Two"), lacksText(response, `"two"`),
		holds(`(document.querySelector("`+editor+` :is(textarea, .native-edit-context)").focus(), true)`),
		holds(editorHasFocus), pressCtrlEnter(), shows(response, `"two"`))
}

func TestPlayground_ShowsAnAnswerThatArrivesInAnotherTab(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	ctx, _ := open(t)
	const holdAnswer = `(send => window.fetch = async (...request) => {
		const answer = await send(...request);
		if (request[1].body.includes("query Find")) await new Promise(go => window.release = go);
		return answer;
	})(fetch), true`
	do(t, ctx, visitPlayground(site.addr), holds(holdAnswer), openTab("Find"), chromedp.Click(execute),
		holds("!!window.release"))

	do(t, ctx, openTab("Look"), holds("release(), true"), chromedp.Click(execute), shows(response, "clusterHealth"))

	do(t, ctx, lacksText(response, "registrations"), openTab("Find"), shows(response, `"registrations"`))
	screenshot(t, ctx, "late-answer")
}

func TestPlayground_HistoryOpensANewTab(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	ctx, _ := open(t)
	do(t, ctx, visitPlayground(site.addr), openTab("Report"), chooseOperation("ReportCritical"), chromedp.Click(execute),
		shows(response, "NOT_FOUND"), writeInNewTab("query Mine { __typename }"))

	do(t, ctx, chromedp.Click(showHistory), shows(".muster-history", "ReportCritical"),
		chromedp.Click(".muster-history li button"))

	do(t, ctx, tabHas("mutation ReportCritical"), shows(chosenName, "ReportCritical"))
	screenshot(t, ctx, "history")
	names := value[[]string](t, ctx, tabNames)
	if !slices.Equal(names[len(names)-2:], []string{"Mine", "ReportCritical"}) {
		t.Errorf("the tabs are %q, want Mine and ReportCritical at the end", names)
	}
}

func TestPlayground_KeepsNothingOfThePreviousUser(t *testing.T) {
	const password = "hunter2"
	for name, signsOut := range map[string]bool{"after a sign-out": true, "after a link of another key": false} {
		t.Run(name, func(t *testing.T) {
			site := serve(t, server.Options{})
			viewer := site.create(site.adminKey(), "carol", model.Viewer)
			ctx, _ := open(t)
			do(t, ctx, chromedp.Navigate(site.link(site.adminKey())), signedInAs("admin", model.Admin),
				writeInNewTab("query "+password+" { __typename }"), chromedp.Click(execute), shows(response, "Query"),
				chromedp.Click(showHistory), shows(".muster-history", password))
			do(t, ctx, chromedp.Navigate("about:blank"), chromedp.Navigate(site.link(site.adminKey())), shows(editor, password))

			if signsOut {
				do(t, ctx, chromedp.Click(identity+" button"), chromedp.WaitVisible(keyField))
				if strings.Contains(elsewhere(t, ctx), password) {
					t.Error("the browser keeps the password after the sign-out")
				}
			}
			do(t, ctx, chromedp.Navigate(site.link(viewer)), signedInAs("carol", model.Viewer), shows(editor, "Welcome"),
				chromedp.Click(showHistory), shows(".muster-history", "Nothing has run yet"))

			if strings.Contains(elsewhere(t, ctx), password) {
				t.Error("the next user can read the password")
			}
		})
	}
}

func TestPlayground_ClaimsNoConnectionWithoutAServer(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	relay := newRebinder(t, site.addr)
	ctx, _ := open(t)
	do(t, ctx, visitPlayground(relay.addr), shows(healthStatus, "Live"), chromedp.Click(execute), shows(response, "200"))

	relay.point("")

	do(t, ctx, shows(healthStatus, "Reconnecting"), lacksText("body", "Connected"))
}

func TestPlayground_ExternalChecksThePortOfTheServer(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	_, port, _ := net.SplitHostPort(site.addr)
	ctx, _ := open(t)

	do(t, ctx, visitPlayground(site.addr), openTab("External"), shows(editor, "port: "+port), chromedp.Click(execute),
		shows(healthList, "play-real"), shows(healthList+" li:first-child code", "OK"))
}
