package env

func Now() {}
