  UndoPoint:
    type: github.com/muster-cloud/muster/model.UndoPoint
  ProjectUndo:
    type: github.com/muster-cloud/muster/model.ProjectUndo
