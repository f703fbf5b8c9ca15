package operations

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
)

// MarshalDuration writes Go's text, such as "10s".
func MarshalDuration(d *time.Duration) ([]byte, error) { return json.Marshal(d.String()) }

// UnmarshalDuration reads Go's text.
func UnmarshalDuration(b []byte, d *time.Duration) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return fmt.Errorf("a duration: %w", err)
	}
	parsed, err := time.ParseDuration(text)
	if err != nil {
		return fmt.Errorf("a duration: %w", err)
	}
	*d = parsed
	return nil
}

// MarshalLaunchInstanceInput is Marshal that leaves out an empty image, so that the schema's default holds.
func MarshalLaunchInstanceInput(in *model.LaunchInstanceInput) ([]byte, error) {
	return Marshal(struct {
		*model.LaunchInstanceInput
		Image string `json:"image,omitempty"`
	}{in, in.Image})
}

// UnmarshalBeat reads the answer to a heartbeat.
func UnmarshalBeat(b []byte, beat *model.Beat) error {
	var in struct {
		NextBeatIn      json.RawMessage `json:"nextBeatIn"`
		Epoch           string          `json:"epoch"`
		DesiredRevision int64           `json:"desiredRevision"`
		ReportSequence  int64           `json:"reportSequence"`
		Peers           string          `json:"peers"`
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return fmt.Errorf("the answer to a heartbeat: %w", err)
	}
	beat.Epoch, beat.DesiredRevision, beat.ReportSequence, beat.Peers = in.Epoch, in.DesiredRevision, in.ReportSequence, in.Peers
	return UnmarshalDuration(in.NextBeatIn, &beat.NextBeatIn)
}
