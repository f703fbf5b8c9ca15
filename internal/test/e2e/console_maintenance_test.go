package e2e_test

import "testing"

// TestConsole_Maintenances gives a service its own maintenance beside that of its rack, and ends both from the list.
func TestConsole_Maintenances(t *testing.T) {
	s := servicePages{newBareServer(t), newBrowser(t)}
	b := s.b
	s.muster("service", "register", "db", "--address", "127.0.0.2", "--port", "5432", "--label", "rack=7")
	s.muster("service", "register", "db", "--address", "127.0.0.3", "--port", "5432")
	s.muster("service", "maintenance", "--label", "rack=7", "--reason", "power work")
	s.signIn("console")
	b.shows("header nav", "Services")

	// The dialog of the service doesn't edit the maintenance of the rack.
	b.visit("services/svc-1")
	b.press("Maintenance")
	b.fill("Reason", "new disk")
	b.press("Start maintenance")
	b.lacks(".modal")

	b.visit("services?tab=maintenances")
	b.shows("[aria-label=maintenances] tr", "mnt-1", "power work", "rack", "db", "never")
	b.shows("[aria-label=maintenances] tr", "mnt-2", "new disk", "Service svc-1")
	b.inspect("maintenances")

	b.press("End mnt-1")
	b.press("End maintenance")
	b.shows("body", "Services stay out because of mnt-2")
	b.lacks("[data-id=mnt-1]")
	b.press("End mnt-2")
	b.press("End maintenance")
	b.shows("main", "No maintenances")
	says(t, s.muster("registration", "query"), "127.0.0.2")
}
