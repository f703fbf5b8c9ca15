package model

// FeatureNodeProbes is advertised by agents that apply ExecRequest.FromNode.
const FeatureNodeProbes = "node-probes"

// FrontPages records which front pages a release of an app has to answer before it gets visitors.
type FrontPages struct {
	// Current and Target are the releases of the app at the time of the examination.
	Current int `json:"current"`
	Target  int `json:"target"`
	// Hosts has those whose front page has worked, as NAME[/PATH], or by a name such as "port 8000".
	Hosts []string `json:"hosts,omitempty"`
	// Statuses has the HTTP status of each of Hosts, after its redirects. Earlier versions have stored none.
	Statuses map[string]int `json:"statuses,omitempty"`
	// FromNode reports that they were requested from the node's side, as those of the target will be.
	FromNode bool `json:"fromNode,omitempty"`
	// Notes has Host.FrontPageNote for the target, by NAME[/PATH].
	Notes map[string]string `json:"notes,omitempty"`
	// Kept is a release that stays although it has not answered them yet, because it may have migrated data; 0 for none.
	Kept int `json:"kept,omitempty"`
}

// FrontResult says how a replica has answered the FrontPages of its app. It is zero before the first request.
type FrontResult struct {
	Passed  bool   `json:"passed,omitempty"`
	Failure string `json:"failure,omitempty"`
	// Status is the HTTP status behind Failure: 0 for no answer, and negative for a redirect loop.
	Status int `json:"status,omitempty"`
	// Unwritten reports that its volumes were unchanged at the deadline of its rollout.
	Unwritten bool `json:"unwritten,omitempty"`
}
