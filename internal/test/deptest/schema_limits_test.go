package deptest_test

import (
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// noConstant stands for a number that the code writes in place, or that is no limit.
const noConstant = "-"

// schemaLimits has the constants behind the limits that a description of the schema states, in the order of its text.
// A key is a type, a field or an argument, and * matches any text. A constant without a folder is in model.
var schemaLimits = map[string]string{
	"schema":               "MaxPage MaxRequestIDBytes",
	"*.first":              "MaxPage",
	"*.requestId":          "MaxRequestIDBytes",
	"*.span":               "server/base/series.Longest",
	"*.stableFor":          "MaxStableFor",
	"*.stopGrace":          "MaxStopGrace",
	"*.priority":           "MaxPriority",
	"*.cluster":            "MaxNameBytes",
	"*.checks":             "MaxChecks",
	"*.cpuLimit":           "MinCPULimit",
	"*.memLimitMb":         "MinMemLimitMB",
	"*.pidsLimit":          "maxPidsLimit",
	"*.env":                "MaxEnvEntries MaxEnvBytes",
	"*.output":             "MaxOutputBytes",
	"*.replicas":           "MaxReplicas",
	"*.images":             "MaxImages",
	"*.instances":          "MaxReported",
	"*.hosts":              "server/resources/hosts.maxHosts",
	"*.backupEvery":        "MinBackupEvery",
	"*.verifyEvery":        "MinBackupEvery",
	"*.every":              "MinBackupEvery",
	"*.backupKeep*":        "MaxBackupKeep",
	"*.keep":               "MaxBackupKeep",
	"*.keepDays":           "MaxBackupKeep",
	"*.percent":            noConstant,
	"*.step":               noConstant,
	"*.port":               noConstant,
	"Check*.status":        noConstant,
	"FillCheck*.files":     "MaxFillCheckFiles",
	"*ServiceInput.name":   "MaxNameBytes",
	"*.registerWhenStable": "MaxRegistrations",

	"Map":                        "MaxMapEntries MaxMapKeyBytes MaxMapValueBytes",
	"Query.why.lookUpTag":        "server/resources/catalog.tagTime",
	"Query.imageTag":             "server/resources/catalog.tagTime",
	"Query.operations":           "MaxOperations",
	"Query.storedLayers.digests": "MaxReported",
	"Query.fillState.question":   "internal/volume/volumefill.MaxQuestionBytes",
	"Mutation.registerService":   "MaxExternalServices MaxExternalChecks server/base/state.maxAnnotationMiB",
	"Mutation.setMaintenance":    "server/core/services.longestOwnMaintenance",
	"Mutation.addAlertTarget":    "server/platform/alerts.maxTargets",
	"Mutation.testAlertTarget":   "internal/notify/sender.Timeout",
	"Mutation.pullImage":         "MaxPullWait",
	"Subscription.overview":      noConstant,
	"Overview.*":                 "server/core/inspect.overviewPart",
	"RequestStats.clientErrors":  noConstant,

	"LaunchInstanceInput.name":        "MaxNameBytes",
	"LaunchInstanceInput.command":     "MaxCommandWords MaxCommandBytes",
	"LaunchInstanceInput.volumes":     "MaxVolumeMounts",
	"LaunchInstanceInput.diskLimitMb": "MaxDiskLimitMB",
	"LaunchInstanceInput.maxLifetime": "longestLifetime",
	"LaunchInstanceInput.restart":     "server/core/fleet.longestRestartPause",
	"LaunchInstanceInput.sshKeys":     "MaxSSHKeys",
	"LaunchInstanceInput.userData":    "MaxUserDataBytes",

	"RegisterServiceInput.removeAfter": "MaxRemoveAfter",
	"DeployServiceInput.volumes":       "MaxVolumeMounts",
	"DeployServiceInput.diskLimitMb":   "MinDiskLimitMB",
	"DeployServiceInput.drainFor":      "MaxDrainFor",
	"DeployServiceInput.restart":       noConstant,
	"RestartPolicyInput.*":             noConstant,
	"SetMaintenanceInput.reason":       "MaxReasonBytes",
	"SetMaintenanceInput.duration":     "MaxMaintenance",
	"ServiceGroup.uptime.days":         "MaxUptimeDays",

	"CheckInput.name":         "MaxNameBytes",
	"CheckInput.body":         "MaxReasonBytes",
	"CheckInput.interval":     "MaxCheckInterval MaxExternalTTL",
	"CheckInput.tries":        "MaxCheckTries",
	"CheckInput.initialDelay": "MaxCheckInterval",
	"CheckInput.*After":       "MaxCheckThreshold",
	"CheckInput.startPeriod":  "MaxCheckInterval agent/check.longestExcused",
	"CheckInput.headers":      "MaxCheckHeaders",
	"CheckInput.certDays":     "MaxCertDays",
	"CheckInput.statuses":     "MaxCheckConditions",
	"CheckInput.json":         "MaxCheckConditions",
	"CheckInput.requestBody":  "MaxCheckRequestBytes",
	"CheckInput.minBytes":     "MaxCheckBodyBytes",

	"RuntimeInput.mountFiles":   "MaxFileMounts",
	"RuntimeInput.secrets":      "MaxFileMounts",
	"RuntimeInput.namedSecrets": "MaxFileMounts",
	"RuntimeInput.volumeFills":  "MaxVolumeMounts",
	"RuntimeInput.ports":        "MaxPorts",
	"SecretMountInput.value":    "MaxSecretBytes",
	"SecretVariableInput":       "MaxSecretVariableBytes",
	"VolumeFillInput.checksums": "MaxFillParts",
	"HostInput.requestGrace":    "MaxRequestGrace",

	"Alerting.silences":                  "server/platform/alerts.maxSilences",
	"AddAlertTargetInput.name":           "MaxAppNameBytes",
	"AddAlertTargetInput.after":          "MaxAlertAfter",
	"AddAlertTargetInput.heartbeatEvery": noConstant,
	"SilenceAlertsInput.duration":        "server/platform/alerts.longestSilence",
	"SilenceAlertsInput.reason":          "server/platform/alerts.maxTextBytes",

	"DeployAppInput.name":          "MaxAppNameBytes",
	"DeployAppInput.deadline":      "MaxDeadline",
	"DeployAppInput.alertAfter":    "MaxAlertAfter",
	"DeployAppInput.volumeBackups": "MaxJobVolumes",
	"JobInput.timeLimit":           "server/platform/apps/jobs.maxDuration",
	"JobInput.startWithin":         "server/platform/apps/jobs.maxDuration",
	"JobInput.retries":             "server/platform/apps/jobs.maxRetries",

	"Project.allowed":                "MaxAllowed",
	"SetForwardingInput.routers":     "MaxAllowed",
	"ApplyProjectInput.apps":         "MaxProjectApps",
	"RemoveProjectInput.keepVolumes": "server/platform/updates/versions.maxKeptVolumes",
	"ApplyComposeInput.file":         "MaxComposeFileBytes",
	"ApplyComposeInput.variables":    "MaxComposeVariablesBytes",
	"SetProjectVariablesInput.file":  "MaxComposeVariablesBytes",
	"ProjectVariables.variables":     "MaxProjectVariables",
	"GitCommitInput.subject":         "MaxCommitSubjectBytes",
	"CheckoutInput":                  "MaxCheckoutEntries",
	"RehearsalOptions.timeout":       "MaxRehearsalTimeout",
	"SetVolumeBackupKeyInput.key":    noConstant,

	"KeyScopeInput":                "MaxScopePatterns",
	"KeyScopeInput.grants":         "MaxGrants",
	"CreateAccessKeyInput.name":    "MaxNameBytes",
	"RotateAccessKeyInput.overlap": "MaxKeyOverlap",
	"CreateJoinTokenInput.ttl":     "MaxTokenTTL",
	"CreateJoinTokenInput.uses":    "MaxTokenUses",
	"CreateSignInInput.ttl":        "server/core/access.maxSignInTTL",

	"JoinNodeInput.nodeId":          "MaxNameBytes",
	"TerminateInstancesInput.ids":   "MaxNamedInstances",
	"JoinNodeInput.csr":             "MaxCSRBytes",
	"RegisterNodeInput.id":          "MaxNameBytes",
	"RegisterNodeInput.cpuCount":    "MaxCPUCount",
	"RegisterNodeInput.volumes":     "MaxVolumes",
	"RegisterNodeInput.hostPaths":   "MaxHostPaths",
	"RegisterNodeInput.features":    "MaxFeatures",
	"HeartbeatInput.conditions":     "MaxNodeConditions",
	"UsageInput.machines":           "MaxMachineUsages",
	"ReportInstancesInput.volumes":  "MaxVolumes",
	"ReportInstancesInput.gone":     "MaxReported",
	"ReportInstancesInput.partial":  "MaxReported",
	"InstanceReportInput.services":  "MaxServices",
	"AppLogAnswerInput.compressed":  "internal/protocol/packedlog.maxText",
	"AnswerAgentRequestInput.data":  "MaxLogData",
	"VolumeTaskResultInput.volumes": "MaxJobVolumes",
	"VolumeResultInput.backups":     "MaxListedBackups",
}

// A limit is a number after "at most", "at least" or "up to", or the end of a range. The test also fails for a limit
// that schemaLimits lacks, and for a row that no description uses.
func TestSchema_LimitsEqualTheirConstants(t *testing.T) {
	used := map[string]bool{}
	for place, description := range descriptionsByPlace(t) {
		stated := statedLimits(description)
		if len(stated) == 0 {
			continue
		}
		row := findLimitRow(place)
		used[row] = true
		if row == "" {
			t.Errorf("%s states a limit: add its constant to schemaLimits", place)
			continue
		}
		if schemaLimits[row] == noConstant {
			continue
		}
		var inCode []int64
		for name := range strings.FieldsSeq(schemaLimits[row]) {
			inCode = append(inCode, readConstant(t, name))
		}
		if !slices.Equal(stated, inCode) {
			t.Errorf("%s states the limits %d, but %s are %d", place, stated, schemaLimits[row], inCode)
		}
	}
	for row := range schemaLimits {
		if !used[row] {
			t.Errorf("schemaLimits has the row %s, which matches no limit", row)
		}
	}
}

func TestSchema_EachFormOfALimitIsRead(t *testing.T) {
	for description, want := range map[string][]int64{
		"At most 10,000.":                  {10_000},
		"at most 256 words and\n  32 KiB":  {256, 32 << 10},
		"from 1s to 24h; up to 370 days":   {int64(24 * time.Hour), int64(370 * 24 * time.Hour)},
		"1 to 63 letters, at most 2 hosts": {63, 2},
		"20 by default":                    nil,
	} {
		if got := statedLimits(description); !slices.Equal(got, want) {
			t.Errorf("the limits of %q are %d, want %d", description, got, want)
		}
	}
}

// descriptionsByPlace returns the descriptions by Type, Type.field and Type.field.argument, and that of "schema".
func descriptionsByPlace(t *testing.T) map[string]string {
	t.Helper()
	descriptions := map[string]string{"schema": loadSchema(t).Description}
	for name, definition := range own(t) {
		descriptions[name] = definition.Description
		for _, field := range ownFields(definition) {
			descriptions[name+"."+field.Name] = field.Description
			for _, argument := range field.Arguments {
				descriptions[name+"."+field.Name+"."+argument.Name] = argument.Description
			}
		}
		for _, value := range definition.EnumValues {
			descriptions[name+"."+value.Name] = value.Description
		}
	}
	return descriptions
}

// findLimitRow returns the longest key of schemaLimits that matches a place, or "".
func findLimitRow(place string) (found string) {
	for row := range schemaLimits {
		if matches, _ := path.Match(row, place); matches && len(row) > len(found) {
			found = row
		}
	}
	return found
}

var (
	limitPhrase = regexp.MustCompile(`(?:[Aa]t most|[Aa]t least|[Uu]p to|\ds? to) (\d+(?:,\d{3})*)` +
		`(?: ?(KiB|MiB|s|seconds|m|min|h|days)\b)?(?:(?: words)? and (\d+) (KiB))?`)
	limitUnits = map[string]int64{
		"KiB":     1 << 10,
		"MiB":     1 << 20,
		"s":       int64(time.Second),
		"seconds": int64(time.Second),
		"m":       int64(time.Minute),
		"min":     int64(time.Minute),
		"h":       int64(time.Hour),
		"days":    int64(24 * time.Hour),
	}
)

// statedLimits returns the limits in a description: sizes in bytes, and times in nanoseconds.
func statedLimits(description string) (limits []int64) {
	add := func(digits, unit string) {
		if number, err := strconv.ParseInt(strings.ReplaceAll(digits, ",", ""), 10, 64); err == nil {
			limits = append(limits, number*max(limitUnits[unit], 1))
		}
	}
	text := strings.Join(strings.Fields(description), " ")
	for _, match := range limitPhrase.FindAllStringSubmatch(text, -1) {
		add(match[1], match[2])
		add(match[3], match[4])
	}
	return limits
}

// readConstant returns the value of a constant of schemaLimits. It reads the source, because many are unexported.
func readConstant(t *testing.T, qualified string) int64 {
	t.Helper()
	folder, name, hasFolder := strings.Cut(qualified, ".")
	if !hasFolder {
		folder, name = "model", qualified
	}
	durations := map[string]time.Duration{
		"time.Second": time.Second,
		"time.Minute": time.Minute,
		"time.Hour":   time.Hour,
	}
	toNumber := func(operand string) string {
		if duration, ok := durations[operand]; ok {
			return strconv.FormatInt(int64(duration), 10)
		}
		return strconv.FormatInt(readConstant(t, folder+"."+operand), 10)
	}
	operands := regexp.MustCompile(`\b[A-Za-z][\w.]+`)
	expression := operands.ReplaceAllStringFunc(findDeclaration(t, folder, name), toNumber)
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, expression)
	if err != nil {
		t.Fatalf("%s: %v", qualified, err)
	}
	value, _ := constant.Int64Val(result.Value)
	if strings.HasSuffix(name, "MiB") {
		return value << 20
	}
	return value
}

// findDeclaration returns the expression that a package assigns to a constant.
func findDeclaration(t *testing.T, folder, name string) string {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^(?:const |\t)` + name + ` += ([^/\n]+)`)
	files, _ := filepath.Glob(filepath.Join(root, folder, "*.go"))
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if match := declaration.FindSubmatch(source); match != nil {
			return string(match[1])
		}
	}
	t.Fatalf("%s has no constant %s", folder, name)
	return ""
}
