  ProjectVariables:
    type: github.com/muster-cloud/muster/model.ProjectVariables
  SetProjectVariablesInput:
    type: github.com/muster-cloud/muster/model.SetProjectVariablesInput
  SetProjectVariablesPayload:
    type: github.com/muster-cloud/muster/model.SetProjectVariablesPayload
