  StopProjectInput:
    type: github.com/muster-cloud/muster/model.ProjectAppsInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalProjectAppsInput
  StartProjectInput:
    type: github.com/muster-cloud/muster/model.ProjectAppsInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalProjectAppsInput
  RestartProjectInput:
    type: github.com/muster-cloud/muster/model.ProjectAppsInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalProjectAppsInput
