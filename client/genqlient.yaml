# genqlient writes client/operations/generated.go from operations.graphql. Run
# `make generate` after a change of either, or of the schema.
schema: ../schema.graphqls
operations:
  - operations.graphql
generated: operations/generated.go
package: operations
optional: pointer
bindings:
  Time:
    type: time.Time
  Duration:
    type: time.Duration
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalDuration
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalDuration
  Cursor:
    type: string
  Map:
    type: github.com/muster-cloud/muster.Map
  Int64:
    type: int64
  Bytes:
    type: "[]byte"
  AnswerAgentRequestInput:
    type: github.com/muster-cloud/muster.AgentAnswerInput
  AgentRequest:
    type: github.com/muster-cloud/muster.AgentRequest
  LogPiece:
    type: github.com/muster-cloud/muster.LogPiece
  Backup:
    type: github.com/muster-cloud/muster.Backup
  Usage:
    type: github.com/muster-cloud/muster.Usage
  DegradedReason:
    type: github.com/muster-cloud/muster.DegradedReason
  NodeCondition:
    type: github.com/muster-cloud/muster.NodeCondition
  NodeRole:
    type: github.com/muster-cloud/muster.NodeRole
  NodeStatus:
    type: github.com/muster-cloud/muster.NodeStatus
  InstanceStatus:
    type: github.com/muster-cloud/muster.InstanceStatus
  InstanceType:
    type: github.com/muster-cloud/muster.InstanceType
  DesiredStatus:
    type: github.com/muster-cloud/muster.DesiredStatus
  ChangeKind:
    type: github.com/muster-cloud/muster.ChangeKind
  EventType:
    type: github.com/muster-cloud/muster.EventType
  HealthStatus:
    type: github.com/muster-cloud/muster.HealthStatus
  ConditionName:
    type: github.com/muster-cloud/muster.ConditionName
  ConditionStatus:
    type: github.com/muster-cloud/muster.ConditionStatus
  Capacity:
    type: github.com/muster-cloud/muster.Capacity
  NodeFilter:
    type: github.com/muster-cloud/muster.NodeFilter
  InstanceFilter:
    type: github.com/muster-cloud/muster.InstanceFilter
  HealthFilter:
    type: github.com/muster-cloud/muster.HealthFilter
  RegisterNodeInput:
    type: github.com/muster-cloud/muster.RegisterNodeInput
  JoinNodeInput:
    type: github.com/muster-cloud/muster.JoinNodeInput
  HeartbeatInput:
    type: github.com/muster-cloud/muster.HeartbeatInput
  ReportInstancesInput:
    type: github.com/muster-cloud/muster.ReportInstancesInput
  VolumeMount:
    type: github.com/muster-cloud/muster.VolumeMount
  Refusal:
    type: github.com/muster-cloud/muster.Refusal
  LaunchInstanceInput:
    type: github.com/muster-cloud/muster.LaunchInstanceInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalLaunchInstanceInput
  DrainNodeInput:
    type: github.com/muster-cloud/muster.DrainNodeInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalDrainNodeInput
  LabelNodeInput:
    type: github.com/muster-cloud/muster.LabelInput
  LabelInstanceInput:
    type: github.com/muster-cloud/muster.LabelInput
  HeartbeatPayload:
    type: github.com/muster-cloud/muster.Beat
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalBeat
  Assignments:
    type: github.com/muster-cloud/muster.Assignments
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalAssignments
  FeedFinding:
    type: github.com/muster-cloud/muster.FeedFinding
  EntryStatus:
    type: github.com/muster-cloud/muster.EntryStatus
  RegistrationFilter:
    type: github.com/muster-cloud/muster.RegistrationFilter
  RegisterInput:
    type: github.com/muster-cloud/muster.RegisterInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalRegisterInput
  DeregisterInput:
    type: github.com/muster-cloud/muster.DeregisterInput
  ServiceStatus:
    type: github.com/muster-cloud/muster.ServiceStatus
  ServiceHealth:
    type: github.com/muster-cloud/muster.ServiceHealth
  ServiceFilter:
    type: github.com/muster-cloud/muster.ServiceFilter
  CheckStatus:
    type: github.com/muster-cloud/muster.CheckStatus
  Published:
    type: github.com/muster-cloud/muster.Published
  Check:
    type: github.com/muster-cloud/muster.Check
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalCheck
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalCheck
  CheckResult:
    type: github.com/muster-cloud/muster.CheckResult
  RestartPolicy:
    type: github.com/muster-cloud/muster.RestartPolicy
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalRestartPolicy
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalRestartPolicy
  RegistrationSpec:
    type: github.com/muster-cloud/muster.RegistrationSpec
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalRegistrationSpec
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalRegistrationSpec
  DeployServiceInput:
    type: github.com/muster-cloud/muster.DeployServiceInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalDeployServiceInput
  RegisterServiceInput:
    type: github.com/muster-cloud/muster.RegisterServiceInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalRegisterServiceInput
  ReportCheckInput:
    type: github.com/muster-cloud/muster.ReportCheckInput
  PeerChanges:
    type: github.com/muster-cloud/muster.PeerChanges
  Peers:
    type: github.com/muster-cloud/muster.Peers
  Role:
    type: github.com/muster-cloud/muster.Role
  KeyStatus:
    type: github.com/muster-cloud/muster.KeyStatus
  KeyScope:
    type: github.com/muster-cloud/muster.KeyScope
  CreateAccessKeyInput:
    type: github.com/muster-cloud/muster.CreateAccessKeyInput
  CreateJoinTokenInput:
    type: github.com/muster-cloud/muster.CreateJoinTokenInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalCreateJoinTokenInput
  AuditFilter:
    type: github.com/muster-cloud/muster.AuditFilter
  ImagePort:
    type: github.com/muster-cloud/muster.ImagePort
  ImageTag:
    type: github.com/muster-cloud/muster.ImageTag
  LoginRegistryInput:
    type: github.com/muster-cloud/muster.RegistryLogin
  AppStatus:
    type: github.com/muster-cloud/muster.AppStatus
  ReleaseStatus:
    type: github.com/muster-cloud/muster.ReleaseStatus
  AppFilter:
    type: github.com/muster-cloud/muster.AppFilter
  AppPlan:
    type: github.com/muster-cloud/muster.AppPlan
  FieldChange:
    type: github.com/muster-cloud/muster.FieldChange
  Replica:
    type: github.com/muster-cloud/muster.Replica
  ScaleAppInput:
    type: github.com/muster-cloud/muster.ScaleAppInput
  RollbackAppInput:
    type: github.com/muster-cloud/muster.RollbackAppInput
  RestartAppInput:
    type: github.com/muster-cloud/muster.RestartAppInput
  DeployAppInput:
    type: github.com/muster-cloud/muster.DeployAppInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalDeployAppInput
  Severity:
    type: github.com/muster-cloud/muster.Severity
  Remedy:
    type: github.com/muster-cloud/muster.Remedy
  Move:
    type: github.com/muster-cloud/muster.Move
  RestoreVolumeInput:
    type: github.com/muster-cloud/muster.RestoreVolumeInput
  RecoverAppInput:
    type: github.com/muster-cloud/muster.RecoverAppInput
  JobVolume:
    type: github.com/muster-cloud/muster.JobVolume
  VolumeBackup:
    type: github.com/muster-cloud/muster.VolumeBackup
  KeptVolume:
    type: github.com/muster-cloud/muster.KeptVolume
  VolumeJobKind:
    type: github.com/muster-cloud/muster.VolumeJobKind
  VolumeJobStatus:
    type: github.com/muster-cloud/muster.VolumeJobStatus
  VolumeJob:
    type: github.com/muster-cloud/muster.VolumeJob
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalVolumeJob
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalVolumeJob
  VolumeRecord:
    type: github.com/muster-cloud/muster.VolumeRecord
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalVolumeRecord
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalVolumeRecord
  BackupPolicy:
    type: github.com/muster-cloud/muster.BackupPolicy
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalBackupPolicy
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalBackupPolicy
  Verification:
    type: github.com/muster-cloud/muster.Verification
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalVerification
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalVerification
  Warning:
    type: github.com/muster-cloud/muster.Warning
  PlannedVolume:
    type: github.com/muster-cloud/muster.PlannedVolume
  VolumeStatus:
    type: github.com/muster-cloud/muster.VolumeStatus
  AcceptVolumeInput:
    type: github.com/muster-cloud/muster.AcceptVolumeInput
