package registry

func Run() {}
