package metrics

import (
	"iter"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// checkMetrics returns the metrics of the checks that the server runs.
func checkMetrics(services iter.Seq2[*model.Service, []model.CheckResult]) []metric {
	byCheck := func(name, help string, valueOf func(model.CheckResult) (float64, bool)) metric {
		read := func(e emit) {
			for service, results := range services {
				for _, result := range results {
					if value, exists := valueOf(result); exists {
						e(value, service.Name, naming.Endpoint(service.Address(), service.Port), result.Name)
					}
				}
			}
		}
		return metric{name: name, help: help, kind: prometheus.GaugeValue, label: "service, address, check", read: read}
	}
	return []metric{
		byCheck("muster_check_duration_seconds",
			"Duration of the last run of an external service's check, if it got an answer.", checkSeconds),
		byCheck("muster_check_certificate_expiry_timestamp_seconds",
			"When the first certificate expires that such a check has last seen.", certificateExpiry),
	}
}

func checkSeconds(result model.CheckResult) (float64, bool) {
	if result.Duration == nil {
		return 0, false
	}
	return result.Duration.Seconds(), true
}

func certificateExpiry(result model.CheckResult) (float64, bool) {
	if result.CertificateExpiresAt == nil {
		return 0, false
	}
	return float64(result.CertificateExpiresAt.Unix()), true
}
