package reporting

import (
	"encoding/json"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// MaxOutputs is the maximum length of all console output in a report, in bytes of JSON. Released servers accept
// requests of up to 1 MiB.
const MaxOutputs = 512 << 10

// TruncateOutputs shortens the outputs of ended machines to equal shares if they exceed MaxOutputs.
func TruncateOutputs(reports []model.InstanceReportInput) []model.InstanceReportInput {
	total, ended := 0, 0
	for k := range reports {
		if reports[k].Output != "" {
			total += JSONLength(reports[k].Output)
			ended++
		}
	}
	if total <= MaxOutputs {
		return reports
	}
	for k := range reports {
		report := &reports[k]
		for JSONLength(report.Output) > MaxOutputs/ended {
			report.Output = strings.ToValidUTF8(report.Output[len(report.Output)/4+1:], "")
		}
	}
	return reports
}

// JSONLength returns the length of a text in JSON, in bytes.
func JSONLength(text string) int {
	if text == "" {
		return len(`""`)
	}
	encoded, err := json.Marshal(text)
	if err != nil {
		return 0 // impossible for a string
	}
	return len(encoded)
}

// MaxCheckOutputs is the maximum length of all output of checks in a report, in bytes of JSON.
const MaxCheckOutputs = 256 << 10

// MeasureCheckOutputs returns the number of results of checks in reports, and the length of their output in JSON.
func MeasureCheckOutputs(reports []model.InstanceReportInput) (outputs, total int) {
	for i := range reports {
		for k := range reports[i].Services {
			for _, result := range reports[i].Services[k].Checks {
				total += JSONLength(result.Output)
				outputs++
			}
		}
	}
	return outputs, total
}

// TruncateCheckOutputs shortens the outputs of checks to equal shares if they exceed MaxCheckOutputs.
func TruncateCheckOutputs(reports []model.InstanceReportInput) {
	outputs, total := MeasureCheckOutputs(reports)
	if total <= MaxCheckOutputs {
		return
	}
	for i := range reports {
		for _, service := range reports[i].Services {
			for k := range service.Checks {
				result := &service.Checks[k]
				for JSONLength(result.Output) > MaxCheckOutputs/outputs && result.Output != "" {
					result.Output = model.Storable(result.Output, len(result.Output)/2)
				}
			}
		}
	}
}
