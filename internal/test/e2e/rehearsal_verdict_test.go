package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/testcert"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// shopUpdate is an update of testdata/stacks/teashop.
type shopUpdate struct {
	name     string
	services string // that it overrides
	says     []string
	// prepare runs in the original before the rehearsal.
	prepare string
	isShort bool // it also runs without the full load
}

func withEdition(edition string) string {
	return fmt.Sprintf("web: {environment: {EDITION: %s}}", edition)
}

// withMigration also gives the site new replicas, whose variables may be empty.
func withMigration(statement, variables string) string {
	return fmt.Sprintf("migrate: {command: [psql, -v, ON_ERROR_STOP=1, -c, %q]}, "+
		"web: {environment: {NEXT: 1, %s}}, admin: {environment: {%[2]s}}", statement, variables)
}

func badShopUpdates(outside string) []shopUpdate {
	licensed := func(address string) string { return withEdition("licensed, LICENCE_SERVER: '" + address + "'") }
	return []shopUpdate{
		{
			name: "a unique index on duplicates", services: withMigration("CREATE UNIQUE INDEX ON orders (item)", ""),
			says: []string{" failed: migrate", "is duplicated"},
		},
		{
			name: "a new major version", services: "db: {image: postgres-next}",
			says: []string{" failed: db", "database files are incompatible"},
		},
		{
			name: "500 behind a host", services: withEdition("broken"),
			says: []string{" failed: ", ".internal used to work, and now gets a server error"},
		},
		{name: "trust in loopback only", services: withEdition("only-local"), says: []string{" failed: ", "now gives 400"}},
		{name: "a lost script", services: withEdition("no-assets"), says: []string{" failed: 1 of 1 style or script"}},
		{
			name: "500 at a published port", services: "admin: {environment: {EDITION: broken}}",
			says: []string{" failed: port 80", "status 500 instead of 200"},
		},
		{
			name: "an installer", services: withEdition("installer"), isShort: true,
			says: []string{"could not tell", "now show the same page", `and is now "Installation"`},
		},
		{
			name: "a moved PGDATA", services: "db: {environment: {PGDATA: /var/lib/postgresql/data/pgdata}}",
			says: []string{"could not tell", "has lost most of its rows", "orders 6,000 → 0"},
		},
		{
			name: "a cascade", services: withMigration("DELETE FROM customers WHERE id % 4 = 0", ""), isShort: true,
			says: []string{"could not tell", "orders 6,000 → 4,500", "now give 404", "--accept"},
		},
		{
			name: "a loss behind many tables", services: withMigration("DELETE FROM imports", ""),
			says: []string{"could not tell", "imports 300 → 0"},
			prepare: "CREATE SCHEMA a; DO $$ BEGIN FOR n IN 1..1010 LOOP " +
				"EXECUTE format('CREATE TABLE a.t%s ()', n); END LOOP; END $$",
		},
		{
			name: "broken order pages", services: withEdition("broken-orders"), isShort: true,
			says: []string{" failed: 12 of ", "now give 500", "the logs of all apps"},
		},
		{
			name: "a new need of a name outside", services: licensed("licence.example"),
			says: []string{"could not tell", "has tried licence.example,"},
		},
		{
			name: "a new need of an address outside", services: licensed(outside),
			says: []string{"could not tell", "has tried " + outside},
		},
	}
}

func goodShopUpdates() []shopUpdate {
	migration := func(name, statement string, says ...string) shopUpdate {
		return shopUpdate{name: name, services: withMigration(statement, ""), says: says}
	}
	edition := func(name string, says ...string) shopUpdate {
		return shopUpdate{name: name, services: withEdition(name), says: says}
	}
	rewrite := migration("a rewrite that blocks readers",
		"ALTER TABLE orders ALTER item TYPE varchar(99) USING item || ''; SELECT pg_sleep(12)", "a request waited 1")
	rewrite.isShort = true
	return []shopUpdate{
		rewrite,
		edition("texts", "have other text"),
		edition("styles", "19 of 19 the same", "pages behind a login", "the service worker"),
		edition("assets", "19 of 19 the same"),
		edition("slogan"),
		edition("clock"),
		edition("no-history", "/history/ now gives 404"),
		edition("moved", "now lead elsewhere"),
		edition("slow-start"),
		{
			name: "a renamed table", services: withMigration("ALTER TABLE orders RENAME TO purchases", "ORDERS: purchases"),
			says: []string{"orders is now purchases"},
		},
		{
			name: "sessions that expire", services: withEdition("next"), says: []string{"by themselves (hits and sessions"},
			prepare: "INSERT INTO sessions SELECT now() + n * interval '40 ms' FROM generate_series(1, 4000) n",
		},
		{
			name: "one-time links", services: withEdition("next"), says: []string{"whose status changes by itself"},
			prepare: "INSERT INTO links SELECT 'token' || n FROM generate_series(1, 8) n",
		},
		{
			name: "a rate limit", services: withEdition("next"), says: []string{"answered 429"},
			prepare: "INSERT INTO limits VALUES (25)",
		},
		{name: "a new rate limit", services: withEdition("next, LIMIT: 15"), says: []string{"answered 429"}},
		migration("an index", "CREATE INDEX ON orders (item)"),
		migration("a column", "ALTER TABLE orders ADD paid bool DEFAULT false"),
		migration("a new table", "CREATE TABLE items AS SELECT DISTINCT item FROM orders"),
		migration("a dropped table", "DROP TABLE imports", "imports is dropped, with 300 rows"),
		migration("a few deleted rows", "DELETE FROM orders WHERE id > 5950", "orders 6,000 → 5,950"),
		migration("rewritten contents", "UPDATE orders SET item = upper(item)", "12 have other text"),
		{name: "a setting of the database", services: "db: {command: [postgres, -c, work_mem=8MB]}"},
		{name: "another replica", services: "web: {deploy: {replicas: 2}, environment: {NEXT: 1}}"},
	}
}

// rehearsedProject is one of several projects from the same file, which rehearse side by side.
type rehearsedProject struct {
	*realStack
	project string
	files   []string
}

func deployTeashop(s *realStack, number int) rehearsedProject {
	shop := rehearsedProject{realStack: s, project: fmt.Sprint("shop", number)}
	shop.files = []string{"-p", shop.project, "-f", s.source + "/compose.yaml", "-f", shop.writeFile("own", fmt.Sprintf(
		`web: {x-muster: {hosts: !override [%s.internal]}}, admin: {ports: !override ["%d:3000"]}`,
		shop.project, 8000+number))}
	s.mustCLI(append([]string{"up", "--wait"}, shop.files...)...)
	shop.sql(`INSERT INTO customers SELECT n, 'customer ' || n FROM generate_series(1, 200) n;
		INSERT INTO orders SELECT n, (n - 1) % 200 + 1, 'tea ' || n % 7 FROM generate_series(1, 6000) n;
		INSERT INTO links SELECT 'token' || n FROM generate_series(1, 8) n;
		CREATE TABLE imports AS SELECT generate_series(1, 300)`)
	paths := strings.Fields("/ /about/ /history/ /account/ /api/?id=1 /api/?id=2 /api/?id=3")
	for n := 1; n <= 12; n++ {
		paths = append(paths, fmt.Sprintf("/orders/%d/", n), fmt.Sprintf("/confirm/token%d/", n))
	}
	visitor := ingressVisitor(s)
	for _, path := range paths {
		until(s.t, "the shop answers "+path, func() bool {
			page, _ := visitHTTPS(visitor, "https://"+shop.project+".internal"+path, "Cookie", "session=ann")
			return strings.HasPrefix(page, "200") || strings.HasPrefix(page, "404") && strings.Contains(page, "no such page")
		})
	}
	return shop
}

func ingressVisitor(s *realStack) *http.Transport {
	state, err := s.api.Ingress(s.t.Context())
	check(s.t, err)
	visitor := transportToIngress(s.net, hostServer, 1)
	visitor.TLSClientConfig.RootCAs = testcert.Pool(state.InternalRoot)
	return visitor
}

func (s rehearsedProject) writeFile(name, services string) (path string) {
	path = fmt.Sprintf("%s/%s-%s.yaml", s.source, s.project, name)
	if err := os.WriteFile(path, []byte("services: {"+services+"}"), 0o644); err != nil {
		s.t.Error(err)
	}
	return path
}

func (s rehearsedProject) sql(statement string) string {
	out, err := s.beside("muster", "exec", s.project+"/web", "--", "psql", "-Atc", statement).CombinedOutput()
	if err != nil {
		s.t.Errorf("%s: %s", statement, out)
	}
	return string(out)
}

// rehearse checks the result, and that no request has reached the original.
func (s rehearsedProject) rehearse(u shopUpdate, passes bool, flags ...string) (output string) {
	const traces = "SELECT (SELECT count(*) FROM hits), (SELECT count(*) FROM links), count(*) FROM orders"
	s.sql("TRUNCATE sessions, links, limits; DROP SCHEMA IF EXISTS a CASCADE; " + u.prepare)
	before := s.sql(traces)
	args := slices.Concat([]string{"up", "--rehearse-only"}, s.files, []string{"-f", s.writeFile("next", u.services)}, flags)
	out, err := s.beside("muster", args...).CombinedOutput()
	s.t.Logf("--- %s\n%s", u.name, out)
	if passes != (err == nil) {
		s.t.Errorf("%s: it has ended with %v", u.name, err)
	}
	for _, text := range u.says {
		if !strings.Contains(string(out), text) {
			s.t.Errorf("%s: the output lacks %q", u.name, text)
		}
	}
	if strings.Contains(string(out), "id=") {
		s.t.Errorf("%s: the output has a query", u.name)
	}
	if after := s.sql(traces); after != before {
		s.t.Errorf("%s: the original had the counts %s, and has %s", u.name, before, after)
	}
	return string(out)
}

// rehearseAndAccept repeats an update that has stopped for differences.
func (s rehearsedProject) rehearseAndAccept(u shopUpdate) {
	_, advice, found := strings.Cut(s.rehearse(u, false), "--accept ")
	if found && slices.Contains(u.says, "--accept") {
		u.says = []string{"with accepted differences"}
		s.rehearse(u, true, "--accept", strings.Fields(advice)[0])
	}
}

func TestCopies_RehearsalVerdicts(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newRealStack(t, "teashop", 1, "toolbox", "postgres")
	var reached atomic.Int32
	outside := s.net.listen(t, hostServer)
	go http.Serve(outside, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
	bad, good := badShopUpdates(outside.Addr().String()), goodShopUpdates()
	work := make(chan func(rehearsedProject), len(bad)+len(good))
	for k, u := range slices.Concat(bad, good) {
		switch {
		case !u.isShort && !load.IsFull():
		case k < len(bad):
			work <- func(shop rehearsedProject) { shop.rehearseAndAccept(u) }
		default:
			work <- func(shop rehearsedProject) { shop.rehearse(u, true) }
		}
	}
	close(work)
	var shops []rehearsedProject
	for k := range load.Size(2, 3) {
		shops = append(shops, deployTeashop(s, k+1))
	}
	s.importNextPostgres(shops[0].sql)
	var rehearsing sync.WaitGroup
	for _, shop := range shops {
		rehearsing.Go(func() {
			for rehearse := range work {
				rehearse(shop)
			}
		})
	}
	rehearsing.Wait()
	if n := reached.Load(); n > 0 {
		t.Errorf("the outside has got %d requests", n)
	}
}

func TestCopies_RehearsalOfWordPress(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newRealStack(t, "blog", 1, "wordpress", "mariadb")
	s.front = "wordpress"
	blog := rehearsedProject{realStack: s, project: "blog"}
	files := []string{"-f", s.source + "/compose.yaml", "-f", blog.writeFile("own", "wordpress: {x-muster: {hosts: [blog.internal]}}")}
	s.runLogged(append([]string{"up", "--wait"}, files...)...)
	s.request("/wp-admin/install.php?step=2", "weblog_title=Teatime&user_name=ann&admin_email=ann@blog.example&"+
		"admin_password="+appPassword+"&admin_password2="+appPassword, "Success!")
	visitor := &http.Client{Transport: ingressVisitor(s), CheckRedirect: func(next *http.Request, _ []*http.Request) error {
		next.URL.Scheme = "https"
		return nil
	}}
	for query := range strings.FieldsSeq("p=1 page_id=2 s=hello s=sample s=world s=tea") {
		until(t, "the blog answers "+query, func() bool {
			response, err := visitor.Get("https://blog.internal/?" + query)
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		})
	}
	update := func(services string) []string {
		return slices.Concat([]string{"up", "--rehearse", "--wait"}, files, []string{"-f", blog.writeFile("next", services)})
	}

	_, wait := rehearsalStack{s}.begin(update("db: {command: [sh, -c, 'cd /var/lib/mysql && rm -rf wordpress && exec " +
		"mariadbd \"$$0\"']}"))
	wait(false, "could not tell", "has lost most of its rows", "status 302 instead of 200", "now show the same page")
	_, wait = rehearsalStack{s}.begin(update("wordpress: {environment: {NEXT: 1}}"))
	wait(true, "blog.2 passed", " of 8 the same", "tables the same")
}
