package e2e_test

// downloadingTests returns the tests that may download Debian packages or Go modules, and so need the machine's network.
// Those of upgrades build earlier releases, and those of packages nfpm, unless these are in the cache.
func downloadingTests() []string {
	return []string{
		"TestPackages_ARM", "TestPackages_Debian", "TestPackages_MachineAdd", "TestPackages_Native",
		"TestPackages_OwnVersion", "TestPackages_RPM", "TestPackages_Version",
		"TestUpgrade", "TestUpgrade_FromFirstRelease", "TestUpgrade_FromSecondRelease", "TestUpgrade_ThreeServers",
		"TestUpgrade_FromThirdRelease", "TestUpgrade_FromFourthRelease",
		"TestUpgrade_FromFifthRelease", "TestUpgrade_FromSixthRelease", "TestUpgrade_FromSeventhRelease",
		"TestUpgrade_FromEighthRelease", "TestUpgrade_FromNinthRelease", "TestUpgrade_FromTenthRelease",
		"TestUpgrade_FromTwelfthRelease", "TestNesting_Docker",
	}
}
