  HookInput:
    model: github.com/muster-cloud/muster/model.Hook
  StopProjectInput:
    model: github.com/muster-cloud/muster/model.ProjectAppsInput
  StartProjectInput:
    model: github.com/muster-cloud/muster/model.ProjectAppsInput
  RestartProjectInput:
    model: github.com/muster-cloud/muster/model.ProjectAppsInput
