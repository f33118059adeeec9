# Completion of perilune for fish. Commands, flags and their values are those that the program's own help names.
function __perilune_commands
    perilune help 2>/dev/null | string replace -rf '^  perilune ([a-z]+) +(.*)' '$1\t$2'
end

function __perilune_words
    set -l words (commandline -opc)
    set -l help (perilune help $words[2] 2>/dev/null)
    set -l argument
    if test (count $words) -eq 2; and string replace -rf '^  ([a-z]+) .*  (.*)' '$1\t$2' $help
        return
    end
    if string match -q -- '-*' $words[-1]
        set argument (string replace -rf -- "^  $words[-1] (\S+) .*" '$1' $help)
    end
    switch "$argument"
        case DIR
            __fish_complete_directories (commandline -ct)
        case FILE
            __fish_complete_path (commandline -ct)
        case '*|*'
            string split '|' $argument
        case ''
            string replace -rf '^  (-[a-z0-9-]+)( \S+)? +(.*)' '$1\t$3' $help
            if string match -q -r ' (DATA|FOLDER|DIR$)' $help[1]
                __fish_complete_directories (commandline -ct)
            else if string match -q -r ' (FILE|\[FILE\])$' $help[1]
                __fish_complete_path (commandline -ct)
            end
    end
end

function __perilune_wants_command
    set -l words (commandline -opc)
    test (count $words) -eq 1; or test "$words[2..]" = help
end

complete -c perilune -f -n __perilune_wants_command -a '(__perilune_commands)'
complete -c perilune -f -n 'not __perilune_wants_command' -a '(__perilune_words)'
