package e2e_test

// downloadingTests returns the tests that download Debian packages or Go modules, and so need the machine's network.
func downloadingTests() []string {
	return []string{"TestPackages_Debian", "TestPackages_MachineAdd", "TestPackages_Version"}
}
