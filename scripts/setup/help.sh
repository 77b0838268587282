# For "." in a script: answers --help with the comment at the top of that script.
case " $* " in
  *" -h "* | *" -help "* | *" --help "*) exec sed -n '1d; /^#/!q; s/^# \{0,1\}//p' "$0" ;;
esac
