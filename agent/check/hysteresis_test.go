package check_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

// The status begins as UNKNOWN. It becomes OK after PassAfter passes in a row, and changes to any other status after
// FailAfter failures in a row.
func TestHysteresis_ChangesAfterEnoughResultsInARow(t *testing.T) {
	const ok, warning, critical, unknown = model.CheckOK, model.CheckWarning, model.CheckCritical, model.CheckUnknown
	type statuses = []model.CheckStatus
	for _, test := range []struct {
		name       string
		hysteresis check.Hysteresis
		results    statuses
		want       statuses // the status after each result
	}{
		{
			name:    "without thresholds, each result becomes the status",
			results: statuses{ok, critical, ok, warning, unknown},
			want:    statuses{ok, critical, ok, warning, unknown},
		},
		{
			name:       "two failures in a row to fail",
			hysteresis: check.Hysteresis{FailAfter: 2, PassAfter: 1},
			results:    statuses{ok, critical, ok, critical, critical, ok},
			want:       statuses{ok, ok, ok, ok, critical, ok},
		},
		{
			name:       "three passes in a row to pass",
			hysteresis: check.Hysteresis{FailAfter: 1, PassAfter: 3},
			results: statuses{
				critical, ok, ok, ok,
				critical, ok, ok, critical, ok, ok, ok,
			},
			want: statuses{
				critical, critical, critical, ok,
				critical, critical, critical, critical, critical, critical, ok,
			},
		},
		{
			name:       "while the status is OK, different failures count together",
			hysteresis: check.Hysteresis{FailAfter: 3, PassAfter: 1},
			results:    statuses{ok, warning, critical, unknown},
			want:       statuses{ok, ok, ok, unknown},
		},
		{
			name:       "after a failure, alternating results change nothing",
			hysteresis: check.Hysteresis{FailAfter: 2, PassAfter: 1},
			results: statuses{
				ok, critical, critical,
				warning, critical, warning, critical, warning,
				warning, warning,
			},
			want: statuses{
				ok, ok, critical,
				critical, critical, critical, critical, critical,
				warning, warning,
			},
		},
		{
			name:       "the thresholds also apply to the first status",
			hysteresis: check.Hysteresis{FailAfter: 2, PassAfter: 2},
			results:    statuses{critical, ok, ok, critical, critical},
			want:       statuses{unknown, unknown, ok, ok, critical},
		},
		{
			name:       "UNKNOWN at the start is no change",
			hysteresis: check.Hysteresis{FailAfter: 1, PassAfter: 1},
			results:    statuses{unknown, unknown},
			want:       statuses{unknown, unknown},
		},
		{
			name:       "a pass resets the count of failures",
			hysteresis: check.Hysteresis{FailAfter: 3, PassAfter: 1},
			results:    statuses{ok, critical, critical, ok, critical, critical, critical},
			want:       statuses{ok, ok, ok, ok, ok, ok, critical},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			var got statuses
			for _, result := range test.results {
				before := test.hysteresis.Status()
				changed := test.hysteresis.Observe(result)
				after := test.hysteresis.Status()
				if changed != (after != before) {
					t.Errorf("Observe(%s) = %t, but the status went from %s to %s", result, changed, before, after)
				}
				got = append(got, after)
			}

			if !slices.Equal(got, test.want) {
				t.Errorf("statuses = %v, want %v", got, test.want)
			}
		})
	}
}

// For random thresholds and results, the status changes exactly when the latest results in a row reach the threshold.
func TestHysteresis_ChangesExactlyAtItsThresholdForAnyResults(t *testing.T) {
	anyThreshold := rapid.IntRange(1, 5)
	anyResult := rapid.SampledFrom([]model.CheckStatus{
		model.CheckOK, model.CheckWarning, model.CheckCritical, model.CheckUnknown,
	})
	rapid.Check(t, func(t *rapid.T) {
		hysteresis := check.Hysteresis{
			FailAfter: anyThreshold.Draw(t, "FailAfter"),
			PassAfter: anyThreshold.Draw(t, "PassAfter"),
		}
		var sinceLastChange []model.CheckStatus
		for range rapid.IntRange(1, 60).Draw(t, "number of results") {
			before, result := hysteresis.Status(), anyResult.Draw(t, "result")
			sinceLastChange = append(sinceLastChange, result)

			// Count the latest results in a row that differ from the status. While the status is OK, different failures
			// count together. Otherwise, only results equal to the newest count.
			streak := 0
			for _, earlier := range slices.Backward(sinceLastChange) {
				countsTogether := earlier == result || before == model.CheckOK
				if earlier == before || !countsTogether {
					break
				}
				streak++
			}
			threshold := hysteresis.FailAfter
			if result == model.CheckOK {
				threshold = hysteresis.PassAfter
			}
			wantChange, wantStatus := streak >= threshold, before
			if wantChange {
				wantStatus = result
			}

			changed := hysteresis.Observe(result)

			if changed != wantChange || hysteresis.Status() != wantStatus {
				t.Fatalf("from %s, the results %v give %s (changed: %t), want %s (changed: %t)",
					before, sinceLastChange, hysteresis.Status(), changed, wantStatus, wantChange)
			}
			if changed {
				sinceLastChange = nil
			}
		}
	})
}
