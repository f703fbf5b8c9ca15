  ProjectCopy:
    type: github.com/muster-cloud/muster/model.ProjectCopy
  CopyPlan:
    type: github.com/muster-cloud/muster/model.CopyPlan
  CopyProjectInput:
    type: github.com/muster-cloud/muster/model.CopyProjectInput
    marshaler: github.com/muster-cloud/muster/client/operations.MarshalCopyProjectInput
