# Completion of hashell for fish, printed by `hashell completion fish`.

function __hashell_complete
    hashell _complete (commandline -cp | string collect) 2>/dev/null | string match '*'
    or __fish_complete_path (commandline -ct)
end

complete -c hashell -f -a '(__hashell_complete)'
