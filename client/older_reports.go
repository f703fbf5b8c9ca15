package client

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

func hasReasonCodes(reports []model.InstanceReportInput) bool {
	return slices.ContainsFunc(reports, func(i model.InstanceReportInput) bool {
		return i.ReasonCode != "" ||
			slices.ContainsFunc(i.Services, func(s model.ServiceReportInput) bool { return s.ReasonCode != "" })
	})
}

// withoutReasonCodes returns reports for an older server, which refuses the codes and reads the sentences.
func withoutReasonCodes(reports []model.InstanceReportInput) []model.InstanceReportInput {
	out := slices.Clone(reports)
	for i := range out {
		out[i].ReasonCode = ""
		out[i].Services = slices.Clone(out[i].Services)
		for k := range out[i].Services {
			out[i].Services[k].ReasonCode = ""
		}
	}
	return out
}

func hasConditionReasons(conditions *[]model.NodeConditionInput) bool {
	return conditions != nil &&
		slices.ContainsFunc(*conditions, func(c model.NodeConditionInput) bool { return c.ReasonCode != "" })
}

func withoutConditionReasons(conditions []model.NodeConditionInput) *[]model.NodeConditionInput {
	out := slices.Clone(conditions)
	for k := range out {
		out[k].ReasonCode, out[k].ReasonSubject = "", ""
	}
	return &out
}

func hasReasonOutputs(reports []model.InstanceReportInput) bool {
	return slices.ContainsFunc(reports, func(i model.InstanceReportInput) bool {
		return slices.ContainsFunc(i.Services, func(s model.ServiceReportInput) bool { return s.ReasonOutput != "" })
	})
}

// withoutReasonOutputs returns reports for an older server, which finds the output in the sentences.
func withoutReasonOutputs(reports []model.InstanceReportInput) []model.InstanceReportInput {
	out := slices.Clone(reports)
	for i := range out {
		out[i].Services = slices.Clone(out[i].Services)
		for k := range out[i].Services {
			out[i].Services[k].ReasonOutput = ""
		}
	}
	return out
}

func hasFailureOutputs(results []model.VolumeTaskResult) bool {
	return slices.ContainsFunc(results, func(r model.VolumeTaskResult) bool { return r.FailureOutput != "" })
}

func withoutFailureOutputs(results []model.VolumeTaskResult) []model.VolumeTaskResult {
	out := slices.Clone(results)
	for k := range out {
		out[k].FailureOutput = ""
	}
	return out
}

func hasUserDataResults(reports []model.InstanceReportInput) bool {
	return slices.ContainsFunc(reports, func(i model.InstanceReportInput) bool { return i.UserDataStatus != nil })
}

// withoutUserDataResults returns reports for a server before 0.8.0, whose clients ask the instance.
func withoutUserDataResults(reports []model.InstanceReportInput) []model.InstanceReportInput {
	out := slices.Clone(reports)
	for k := range out {
		out[k].UserDataStatus, out[k].UserDataFailedUnit = nil, ""
	}
	return out
}

func hasFailureCodes(results []model.VolumeTaskResult) bool {
	return slices.ContainsFunc(results, func(r model.VolumeTaskResult) bool { return r.FailureCode != "" })
}

// withoutFailureCodes returns results for a server before 0.8.0, which reads the sentences.
func withoutFailureCodes(results []model.VolumeTaskResult) []model.VolumeTaskResult {
	out := slices.Clone(results)
	for k := range out {
		out[k].FailureCode = ""
	}
	return out
}

func hasUnconfirmedChecks(reports []model.InstanceReportInput) bool {
	for _, instance := range reports {
		for _, service := range instance.Services {
			if slices.ContainsFunc(service.Checks, func(r model.CheckResult) bool { return r.Unconfirmed }) {
				return true
			}
		}
	}
	return false
}

// withoutUnconfirmedMarks returns reports for a server before 0.11.0, which knows only the status of a check.
func withoutUnconfirmedMarks(reports []model.InstanceReportInput) []model.InstanceReportInput {
	out := slices.Clone(reports)
	for i := range out {
		out[i].Services = slices.Clone(out[i].Services)
		for k := range out[i].Services {
			service := &out[i].Services[k]
			service.Checks = slices.Clone(service.Checks)
			for n := range service.Checks {
				service.Checks[n].Unconfirmed = false
			}
		}
	}
	return out
}
