# genqlient writes client/operations/generated.go from operations.graphql. Run
# `make generate` after a change of either, or of the schema.
schema:
  - ../schema.graphqls
  - ../graph/schema/*.graphqls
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
    type: github.com/muster-cloud/muster/model.Map
  Int64:
    type: int64
  Bytes:
    type: "[]byte"
  AnswerAgentRequestInput:
    type: github.com/muster-cloud/muster/model.AgentAnswerInput
  AgentRequest:
    type: github.com/muster-cloud/muster/model.AgentRequest
  AppLogPiece:
    type: github.com/muster-cloud/muster/model.AppLogPiece
  LogFilterInput:
    type: github.com/muster-cloud/muster/model.LogFilter
  PlanImage:
    type: github.com/muster-cloud/muster/model.PlanImage
  LogPiece:
    type: github.com/muster-cloud/muster/model.LogPiece
  Backup:
    type: github.com/muster-cloud/muster/model.Backup
  Usage:
    type: github.com/muster-cloud/muster/model.Usage
  NodeCondition:
    type: github.com/muster-cloud/muster/model.NodeCondition
  NodeRole:
    type: github.com/muster-cloud/muster/model.NodeRole
  NodeStatus:
    type: github.com/muster-cloud/muster/model.NodeStatus
  InstanceStatus:
    type: github.com/muster-cloud/muster/model.InstanceStatus
  InstanceType:
    type: github.com/muster-cloud/muster/model.InstanceType
  DesiredStatus:
    type: github.com/muster-cloud/muster/model.DesiredStatus
  ChangeKind:
    type: github.com/muster-cloud/muster/model.ChangeKind
  EventType:
    type: github.com/muster-cloud/muster/model.EventType
  ConditionName:
    type: github.com/muster-cloud/muster/model.ConditionName
  ConditionStatus:
    type: github.com/muster-cloud/muster/model.ConditionStatus
  Capacity:
    type: github.com/muster-cloud/muster/model.Capacity
  NodeFilter:
    type: github.com/muster-cloud/muster/model.NodeFilter
  InstanceFilter:
    type: github.com/muster-cloud/muster/model.InstanceFilter
  Order:
    type: github.com/muster-cloud/muster/model.Order
  HealthFilter:
    type: github.com/muster-cloud/muster/model.HealthFilter
  RegisterNodeInput:
    type: github.com/muster-cloud/muster/model.RegisterNodeInput
  JoinNodeInput:
    type: github.com/muster-cloud/muster/model.JoinNodeInput
  HeartbeatInput:
    type: github.com/muster-cloud/muster/model.HeartbeatInput
  ReportInstancesInput:
    type: github.com/muster-cloud/muster/model.ReportInstancesInput
  VolumeMount:
    type: github.com/muster-cloud/muster/model.VolumeMount
  ReasonCode:
    type: github.com/muster-cloud/muster/model.ReasonCode
  Refusal:
    type: github.com/muster-cloud/muster/model.Refusal
  LaunchInstanceInput:
    type: github.com/muster-cloud/muster/model.LaunchInstanceInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalLaunchInstanceInput
  UpdateInstanceInput:
    type: github.com/muster-cloud/muster/model.UpdateInstanceInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  RestartWhen:
    type: github.com/muster-cloud/muster/model.RestartWhen
  UserDataStatus:
    type: github.com/muster-cloud/muster/model.UserDataStatus
  DrainNodeInput:
    type: github.com/muster-cloud/muster/model.DrainNodeInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  LabelNodeInput:
    type: github.com/muster-cloud/muster/model.LabelInput
  LabelInstanceInput:
    type: github.com/muster-cloud/muster/model.LabelInput
  HeartbeatPayload:
    type: github.com/muster-cloud/muster/model.Beat
    unmarshaler: github.com/muster-cloud/muster/client/operations.UnmarshalBeat
  Assignments:
    type: github.com/muster-cloud/muster/model.Assignments
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  FeedFinding:
    type: github.com/muster-cloud/muster/model.FeedFinding
  EntryStatus:
    type: github.com/muster-cloud/muster/model.EntryStatus
  RegistrationFilter:
    type: github.com/muster-cloud/muster/model.RegistrationFilter
  RegisterInput:
    type: github.com/muster-cloud/muster/model.RegisterInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  DeregisterInput:
    type: github.com/muster-cloud/muster/model.DeregisterInput
  ServiceStatus:
    type: github.com/muster-cloud/muster/model.ServiceStatus
  ServiceHealth:
    type: github.com/muster-cloud/muster/model.ServiceHealth
  ServiceFilter:
    type: github.com/muster-cloud/muster/model.ServiceFilter
  CheckStatus:
    type: github.com/muster-cloud/muster/model.CheckStatus
  PortMapping:
    type: github.com/muster-cloud/muster/model.PortMapping
  Check:
    type: github.com/muster-cloud/muster/model.Check
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  CheckResult:
    type: github.com/muster-cloud/muster/model.CheckResult
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  RestartPolicy:
    type: github.com/muster-cloud/muster/model.RestartPolicy
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  Runtime:
    type: github.com/muster-cloud/muster/model.Runtime
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  RegistrationSpec:
    type: github.com/muster-cloud/muster/model.RegistrationSpec
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  DeployServiceInput:
    type: github.com/muster-cloud/muster/model.DeployServiceInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  RegisterServiceInput:
    type: github.com/muster-cloud/muster/model.RegisterServiceInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  TerminateInstancesInput:
    type: github.com/muster-cloud/muster/model.TerminateInstancesInput
  RemoveServicesInput:
    type: github.com/muster-cloud/muster/model.RemoveServicesInput
  UpdateServiceInput:
    type: github.com/muster-cloud/muster/model.UpdateServiceInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  MaintenanceTarget:
    type: github.com/muster-cloud/muster/model.MaintenanceTarget
  EndMaintenanceInput:
    type: github.com/muster-cloud/muster/model.EndMaintenanceInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  SetMaintenanceInput:
    type: github.com/muster-cloud/muster/model.SetMaintenanceInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  ReportCheckInput:
    type: github.com/muster-cloud/muster/model.ReportCheckInput
  NodePath:
    type: github.com/muster-cloud/muster/model.NodePath
  ReportPathsInput:
    type: github.com/muster-cloud/muster/model.ReportPathsInput
  PeerChanges:
    type: github.com/muster-cloud/muster/model.PeerChanges
  Peers:
    type: github.com/muster-cloud/muster/model.Peers
  Role:
    type: github.com/muster-cloud/muster/model.Role
  KeyStatus:
    type: github.com/muster-cloud/muster/model.KeyStatus
  KeyScope:
    type: github.com/muster-cloud/muster/model.KeyScope
  CreateAccessKeyInput:
    type: github.com/muster-cloud/muster/model.CreateAccessKeyInput
  CreateJoinTokenInput:
    type: github.com/muster-cloud/muster/model.CreateJoinTokenInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  AuditFilter:
    type: github.com/muster-cloud/muster/model.AuditFilter
  ImagePort:
    type: github.com/muster-cloud/muster/model.ImagePort
  ImageTag:
    type: github.com/muster-cloud/muster/model.ImageTag
  LoginRegistryInput:
    type: github.com/muster-cloud/muster/model.RegistryLogin
  AppStatus:
    type: github.com/muster-cloud/muster/model.AppStatus
  ReleaseStatus:
    type: github.com/muster-cloud/muster/model.ReleaseStatus
  AppFilter:
    type: github.com/muster-cloud/muster/model.AppFilter
  AppPlan:
    type: github.com/muster-cloud/muster/model.AppPlan
  FieldChange:
    type: github.com/muster-cloud/muster/model.FieldChange
  Reservation:
    type: github.com/muster-cloud/muster/model.Reservation
  Replica:
    type: github.com/muster-cloud/muster/model.Replica
  ScaleAppInput:
    type: github.com/muster-cloud/muster/model.ScaleAppInput
  RollbackAppInput:
    type: github.com/muster-cloud/muster/model.RollbackAppInput
  RestartAppInput:
    type: github.com/muster-cloud/muster/model.RestartAppInput
  DeployAppInput:
    type: github.com/muster-cloud/muster/model.DeployAppInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  AppliedProject:
    type: github.com/muster-cloud/muster/model.AppliedProject
  Member:
    type: github.com/muster-cloud/muster/model.Member
  ProjectPlan:
    type: github.com/muster-cloud/muster/model.ProjectPlan
  ProjectVersion:
    type: github.com/muster-cloud/muster/model.ProjectVersion
  RollbackProjectInput:
    type: github.com/muster-cloud/muster/model.RollbackProjectInput
  RemoveProjectInput:
    type: github.com/muster-cloud/muster/model.RemoveProjectInput
  ApplyProjectInput:
    type: github.com/muster-cloud/muster/model.ApplyProjectInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  AllowProjectInput:
    type: github.com/muster-cloud/muster/model.AllowProjectInput
  ProjectNetwork:
    type: github.com/muster-cloud/muster/model.ProjectNetwork
  Reach:
    type: github.com/muster-cloud/muster/model.Reach
  Host:
    type: github.com/muster-cloud/muster/model.Host
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  HostCertificate:
    type: github.com/muster-cloud/muster/model.HostCertificate
  Forwarding:
    type: github.com/muster-cloud/muster/model.Forwarding
  SetForwardingInput:
    type: github.com/muster-cloud/muster/model.SetForwardingInput
  Ingress:
    type: github.com/muster-cloud/muster/model.Ingress
  ReportIngressInput:
    type: github.com/muster-cloud/muster/model.ReportIngressInput
  RequestStats:
    type: github.com/muster-cloud/muster/model.RequestStats
  DirectoryPart:
    type: github.com/muster-cloud/muster/model.DirectoryPart
  Severity:
    type: github.com/muster-cloud/muster/model.Severity
  Problem:
    type: github.com/muster-cloud/muster/model.Problem
  Remedy:
    type: github.com/muster-cloud/muster/model.Remedy
  Move:
    type: github.com/muster-cloud/muster/model.Move
  RestoreVolumeInput:
    type: github.com/muster-cloud/muster/model.RestoreVolumeInput
  RecoverAppInput:
    type: github.com/muster-cloud/muster/model.RecoverAppInput
  PlanMountsInput:
    type: github.com/muster-cloud/muster/model.PlanMountsInput
  JobVolume:
    type: github.com/muster-cloud/muster/model.JobVolume
  VolumeBackup:
    type: github.com/muster-cloud/muster/model.VolumeBackup
  KeptVolume:
    type: github.com/muster-cloud/muster/model.KeptVolume
  VolumeJobKind:
    type: github.com/muster-cloud/muster/model.VolumeJobKind
  VolumeJobStatus:
    type: github.com/muster-cloud/muster/model.VolumeJobStatus
  VolumeJob:
    type: github.com/muster-cloud/muster/model.VolumeJob
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  VolumeRecord:
    type: github.com/muster-cloud/muster/model.VolumeRecord
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  BackupPolicy:
    type: github.com/muster-cloud/muster/model.BackupPolicy
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  Warning:
    type: github.com/muster-cloud/muster/model.Warning
  PlannedVolume:
    type: github.com/muster-cloud/muster/model.PlannedVolume
  VolumeStatus:
    type: github.com/muster-cloud/muster/model.VolumeStatus
  FillState:
    type: github.com/muster-cloud/muster/model.FillState
  ImportVolumeInput:
    type: github.com/muster-cloud/muster/model.ImportVolumeInput
  FillCheckInput:
    type: github.com/muster-cloud/muster/model.FillCheck
  AcceptVolumeInput:
    type: github.com/muster-cloud/muster/model.AcceptVolumeInput
  Operation:
    type: github.com/muster-cloud/muster/model.Operation
  ProjectMove:
    type: github.com/muster-cloud/muster/model.ProjectMove
  ProjectMoveStatus:
    type: github.com/muster-cloud/muster/model.ProjectMoveStatus
  MovedReplica:
    type: github.com/muster-cloud/muster/model.MovedReplica
  MovedVolume:
    type: github.com/muster-cloud/muster/model.MovedVolume
  MoveProjectInput:
    type: github.com/muster-cloud/muster/model.MoveProjectInput
  RecoverNodeInput:
    type: github.com/muster-cloud/muster/model.RecoverNodeInput
  NodeRecovery:
    type: github.com/muster-cloud/muster/model.NodeRecovery
  RecoveryPart:
    type: github.com/muster-cloud/muster/model.RecoveryPart
  RecoveredVolume:
    type: github.com/muster-cloud/muster/model.RecoveredVolume
  BackUpInstanceInput:
    type: github.com/muster-cloud/muster/model.BackUpInstanceInput
  RestoreInstanceInput:
    type: github.com/muster-cloud/muster/model.RestoreInstanceInput
  CloneInstanceInput:
    type: github.com/muster-cloud/muster/model.CloneInstanceInput
  MoveInstanceInput:
    type: github.com/muster-cloud/muster/model.MoveInstanceInput
  RecoverInstanceInput:
    type: github.com/muster-cloud/muster/model.RecoverInstanceInput
  RecoverProjectInput:
    type: github.com/muster-cloud/muster/model.RecoverProjectInput
  Secret:
    type: github.com/muster-cloud/muster/model.Secret
  SetSecretInput:
    type: github.com/muster-cloud/muster/model.SetSecretInput
  SetSecretPayload:
    type: github.com/muster-cloud/muster/model.SetSecretPayload
  Encryption:
    type: github.com/muster-cloud/muster/model.Encryption
  EnableEncryptionPayload:
    type: github.com/muster-cloud/muster/model.EnableEncryptionPayload
  VolumeBackupTarget:
    type: github.com/muster-cloud/muster/model.VolumeBackupTarget
  Alerting:
    type: github.com/muster-cloud/muster/model.Alerting
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  AlertSettings:
    type: github.com/muster-cloud/muster/model.AlertSettings
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  AddAlertTargetPayload:
    type: github.com/muster-cloud/muster/model.AddAlertTargetPayload
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  AddAlertTargetInput:
    type: github.com/muster-cloud/muster/model.AddAlertTargetInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  SetUpBackupsInput:
    type: github.com/muster-cloud/muster/model.SetUpBackupsInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  SilenceAlertsInput:
    type: github.com/muster-cloud/muster/model.SilenceAlertsInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  AlertSilence:
    type: github.com/muster-cloud/muster/model.AlertSilence
  Job:
    type: github.com/muster-cloud/muster/model.Job
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  JobInput:
    type: github.com/muster-cloud/muster/model.JobInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  JobRun:
    type: github.com/muster-cloud/muster/model.JobRun
  VolumeBackupPlace:
    type: github.com/muster-cloud/muster/model.VolumeBackupPlace
  ClusterRecovery:
    type: github.com/muster-cloud/muster/model.ClusterRecovery
  StopProjectInput:
    type: github.com/muster-cloud/muster/model.ProjectAppsInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  StartProjectInput:
    type: github.com/muster-cloud/muster/model.ProjectAppsInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  RestartProjectInput:
    type: github.com/muster-cloud/muster/model.ProjectAppsInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  ProjectVariables:
    type: github.com/muster-cloud/muster/model.ProjectVariables
  ApplyProjectVariablesInput:
    type: github.com/muster-cloud/muster/model.ApplyProjectVariablesInput
  SetProjectVariablesInput:
    type: github.com/muster-cloud/muster/model.SetProjectVariablesInput
  SetProjectVariablesPayload:
    type: github.com/muster-cloud/muster/model.SetProjectVariablesPayload
  UndoPoint:
    type: github.com/muster-cloud/muster/model.UndoPoint
  ProjectUndo:
    type: github.com/muster-cloud/muster/model.ProjectUndo
  ProjectCopy:
    type: github.com/muster-cloud/muster/model.ProjectCopy
  CopyPlan:
    type: github.com/muster-cloud/muster/model.CopyPlan
  CopyProjectInput:
    type: github.com/muster-cloud/muster/model.CopyProjectInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  Rehearsal:
    type: github.com/muster-cloud/muster/model.Rehearsal
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  RehearseProjectInput:
    type: github.com/muster-cloud/muster/model.RehearseProjectInput
    marshaler: github.com/muster-cloud/muster/client/operations.Marshal
  ProjectFollowing:
    type: github.com/muster-cloud/muster/model.ProjectFollowing
  FollowProjectInput:
    type: github.com/muster-cloud/muster/model.FollowProjectInput
  UnfollowProjectInput:
    type: github.com/muster-cloud/muster/model.UnfollowProjectInput
  CheckProjectTagsInput:
    type: github.com/muster-cloud/muster/model.CheckProjectTagsInput
  ServiceGroupFilter:
    type: github.com/muster-cloud/muster/model.ServiceGroupFilter
  BackupStatus:
    type: github.com/muster-cloud/muster/model.BackupStatus
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
  LeftoverBackups:
    type: github.com/muster-cloud/muster/model.LeftoverBackups
  JoinNodePayload:
    type: github.com/muster-cloud/muster/model.Joined
  RenewCertificatePayload:
    type: github.com/muster-cloud/muster/model.Certificates
  AssignmentChanges:
    type: github.com/muster-cloud/muster/model.AssignmentChanges
    unmarshaler: github.com/muster-cloud/muster/client/operations.Unmarshal
