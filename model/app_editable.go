package model

// EditableSettings are the settings from which the next deployment of an app starts.
type EditableSettings struct {
	// Version changes with the settings. See DeployAppInput.IfVersion.
	Version string `json:"version"`
	// Given has the settings that were set, under the names and in the form of the API's DeployAppInput.
	Given map[string]any `json:"given"`
	// Effective has the same form, with the defaults of muster and of the image.
	Effective map[string]any `json:"effective"`
	EnvNames  []string       `json:"envNames"`
	Hosts     []*Host        `json:"hosts"`
}

// ParsedVariables are the environment variables in a text.
type ParsedVariables struct {
	Env Map `json:"env"`
	// Notes point to values that a shell would read differently.
	Notes []string `json:"notes"`
}
