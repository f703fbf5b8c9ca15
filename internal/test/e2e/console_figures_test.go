package e2e_test

// rowOf returns the selector of a group's row in the list of services.
func rowOf(name string) string { return `.groups tr[data-id="service/main/` + name + `"]` }

// seeSitePage reads the open page of the service api, whose certificate expires within a day.
func (s servicePages) seeSitePage(url string) {
	b := s.b
	b.await(`document.querySelector(".title a[target]")?.href === %q`, url)
	b.shows(".title + .service-figures", "Response time", " ms", "Uptime", "Certificate Expires in")
	b.shows("[aria-label=checks]", "Expects status 201-299, 401",
		"Expects JSON db.status=UP", "Expects at least 10 bytes")
	b.shows("main", "Service api is degraded", "Renew the certificate")
	b.await(`document.querySelector("main").innerText.match(/healthy|checks are OK/gi).length === 1`)
}

// seeFilledChart waits until the line of the young service api reaches both ends of its chart.
func (s servicePages) seeFilledChart() {
	s.b.press("Services", "api")
	s.b.await(`(canvas => {
		const {data, width} = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
		const blueColumns = new Set();
		for (let k = 0; k < data.length; k += 4) {
			if (data[k + 2] > data[k] + 80) blueColumns.add(k / 4 %% width);
		}
		return blueColumns.size > 0.95 * canvas.parentElement.querySelector(".u-over").clientWidth;
	})(document.querySelector(".chart canvas"))`)
}

// registerJob chooses the kind first. The list shows the job's report, but does not take a missed one for a report.
func (s servicePages) registerJob() {
	b := s.b
	b.press("Services", "Register a service")
	b.await(`document.activeElement === document.querySelector(".modal :is(input, select)")`)
	b.await(`%s.includes(document.activeElement)`, controlsNamed("Kind of check"))
	b.choose("Kind of check", "Reported (TTL)")
	b.lacks("[name='checks.0.path']")
	b.fill("Name", "backup")
	b.fill("Address", "127.0.0.1")
	b.fill("Interval", "25h")
	b.inspect("register-job")
	b.press("Register")
	b.shows("[aria-label=checks]", "TTL", "25h")
	s.muster("service", "check", "backup", "health", "critical")
	b.shows(".service-figures", "Last report", " s ago")

	s.muster("service", "register", "silent", "--address", "127.0.0.1", "--check", "kind=ttl,interval=1s")
	b.press("Services")
	b.shows(rowOf("backup"), " s ago Last report")
	b.shows(rowOf("silent"), "Unhealthy")
	b.lacks(rowOf("silent") + " time")
}

// registerUnchecked registers a service without a check in the instance dev, and finds its state on every page.
func (c resourcePages) registerUnchecked() {
	b := c.b
	b.visit("instances/i-1")
	b.press("Register a service")
	b.choose("Kind of check", "No check")
	c.submit("Register", "Name", "cache", "Port", "6379")
	b.shows(state("Unchecked"))
	b.shows("main", "100 %")
	b.lacks(".service-figures")
	b.visit("instances/i-1")
	b.shows("tr", "cache Unchecked")
	b.visit("services")
	b.shows(rowOf("cache"), "Unchecked")
	b.shows(".severity-filter", "1 healthy or unchecked")
	b.visit("")
	b.shows(".home-tiles", "1 unchecked")
	c.mustCLI("service", "remove", "cache")
}
